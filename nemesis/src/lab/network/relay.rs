//! The relay replaces the switch where nodes share the machine's network namespace. It proxies TCP connections instead of forwarding
//! packets.
//!
//! Every host has its own loopback address, and so does every link between two hosts. A seccomp filter intercepts `bind` and `connect`, and
//! the relay rewrites their addresses. A server that binds to all addresses binds to that of its host. A connection to another host goes to
//! the address of their link, where a proxy accepts it and forwards its bytes by the rules of the link. Servers and clients need no
//! configuration for this.

mod address_block;
mod forwarder;
mod proxy;
mod redirect;

use std::io;
use std::net::{Ipv4Addr, TcpListener};
use std::os::fd::AsFd;
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::Duration;

use calls::Listener;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use replication::NodeId;
use tokio::io::unix::AsyncFd;
use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};
use tokio::runtime;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::watch;
use tokio::task::LocalSet;

use super::address::HostIndex;
use super::links::Links;
use super::probe::{PROBE_TIMEOUT, ProbeResult};
use address_block::AddressBlock;
use proxy::Proxies;
use redirect::{Redirection, Redirector};

/// How often to check whether a probe was dropped.
const CHECK_INTERVAL: Duration = Duration::from_millis(1);

/// The relay of an open lab.
#[derive(Debug)]
pub(crate) struct Relay {
    orders: UnboundedSender<RelayCommand>,
    changes: watch::Sender<()>,
    area: Arc<AddressBlock>,
}

/// The network of a lab, as the thread of the relay sees it.
#[derive(Debug, Clone)]
struct Plan {
    area: Arc<AddressBlock>,
    /// In the order of their addresses; the clients are the last.
    hosts: Vec<NodeId>,
    links: Arc<Links>,
    seed: u64,
    /// Changes whenever a link was cut or healed.
    changes: watch::Receiver<()>,
}

enum RelayCommand {
    Listen(Listener),
    Open(Plan),
    Close,
    NameHosts(PathBuf),
    Probe { from: HostIndex, to: HostIndex, result: std::sync::mpsc::Sender<ProbeResult> },
}

impl Relay {
    /// Carries the connections between `hosts` from now on. Every program that the calling thread starts afterwards is one of them.
    pub(crate) fn open(hosts: Vec<NodeId>, links: Arc<Links>, seed: u64) -> io::Result<Self> {
        let orders = thread()?;
        let (changes, changed) = watch::channel(());
        let area = Arc::new(AddressBlock::find()?);
        let plan = Plan { area: Arc::clone(&area), hosts, links, seed, changes: changed };
        order(&orders, RelayCommand::Open(plan));
        Ok(Self { orders, changes, area })
    }

    pub(crate) fn address(&self, host: HostIndex) -> Ipv4Addr {
        self.area.host(host)
    }

    /// Tells the relay that a link was cut or healed.
    pub(crate) fn note_change(&self) {
        self.changes.send_replace(());
    }

    /// Sends a byte over a link, and returns what happened to it.
    pub(crate) fn probe(&self, from: HostIndex, to: HostIndex) -> ProbeResult {
        let (result, probed) = std::sync::mpsc::channel();
        order(&self.orders, RelayCommand::Probe { from, to, result });
        probed.recv().unwrap_or(ProbeResult::Lost)
    }
}

/// Makes programs in the open lab read these host names instead of `/etc/hosts`.
pub(crate) fn name_hosts(names: PathBuf) -> io::Result<()> {
    order(&thread()?, RelayCommand::NameHosts(names));
    Ok(())
}

/// Checks that a server that binds to all addresses is redirected to that of its host.
pub(crate) fn try_out() -> io::Result<()> {
    let hosts = vec!["clients".parse().map_err(io::Error::other)?];
    let relay = Relay::open(hosts, Arc::new(Links::between(1)), 0)?;
    let server = TcpListener::bind((Ipv4Addr::UNSPECIFIED, 0))?;
    if server.local_addr()?.ip() == relay.address(HostIndex(0)) {
        return Ok(());
    }
    Err(io::Error::other("the memory of another process cannot be changed"))
}

impl Drop for Relay {
    fn drop(&mut self) {
        order(&self.orders, RelayCommand::Close);
    }
}

fn order(orders: &UnboundedSender<RelayCommand>, order: RelayCommand) {
    // The thread lives as long as the process.
    let _ = orders.send(order);
}

/// The thread of the relay, which serves all labs of this process one after the other: a filter stays until its process ends.
fn thread() -> io::Result<UnboundedSender<RelayCommand>> {
    static ORDERS: Mutex<Option<UnboundedSender<RelayCommand>>> = Mutex::new(None);
    let mut known = ORDERS.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(orders) = &*known {
        return Ok(orders.clone());
    }
    let (orders, inbox) = unbounded_channel();
    let runtime = runtime::Builder::new_current_thread().enable_all().build()?;
    // It starts before the filter is installed, so its own calls are never intercepted.
    thread::Builder::new()
        .name("lab-relay".to_owned())
        .spawn(move || LocalSet::new().block_on(&runtime, execute(inbox)))?;
    let listener = calls::filter::install(redirect::filter())?;
    order(&orders, RelayCommand::Listen(Listener(listener)));
    *known = Some(orders.clone());
    Ok(orders)
}

async fn execute(mut orders: UnboundedReceiver<RelayCommand>) {
    let answers = Rc::new(Redirector::default());
    while let Some(order) = orders.recv().await {
        match order {
            RelayCommand::Listen(listener) => {
                drop(tokio::task::spawn_local(listen(listener, Rc::clone(&answers))))
            }
            RelayCommand::Open(plan) => answers.serve(Some(Rc::new(Proxies::new(plan)))),
            RelayCommand::Close => answers.serve(None),
            RelayCommand::NameHosts(names) => answers.name_hosts(names),
            RelayCommand::Probe { from, to, result } => {
                let proxies = answers.proxies();
                tokio::task::spawn_local(async move {
                    let probed = match proxies {
                        Some(proxies) => probe(&proxies, from, to).await,
                        None => ProbeResult::Lost,
                    };
                    // Its receiver waits without a limit.
                    let _ = result.send(probed);
                });
            }
        }
    }
}

/// Responds to every call that the filter intercepts.
async fn listen(listener: Listener, answers: Rc<Redirector>) {
    // SAFETY: a listener always gives the descriptor that it owns.
    let listener = unsafe { AsyncFd::register(listener) };
    let listener = Rc::new(listener.expect("the runtime of this thread takes any descriptor"));
    loop {
        let Ok(mut ready) = listener.readable().await else { return };
        while has_call(listener.get_ref()) {
            if let Some(call) = listener.get_ref().next() {
                let listener = Rc::clone(&listener);
                let answers = Rc::clone(&answers);
                tokio::task::spawn_local(async move {
                    match answers.to(&call).await {
                        Ok(Redirection::Pass) => listener.get_ref().pass(call),
                        Ok(Redirection::Opens(file)) => listener.get_ref().hand_over(call, file.as_fd()),
                        Err(errno) => listener.get_ref().refuse(call, errno),
                    }
                });
            }
        }
        ready.clear_ready();
    }
}

/// Whether a call is pending. Receiving one would block otherwise.
fn has_call(listener: &Listener) -> bool {
    let mut sources = [PollFd::new(listener.as_fd(), PollFlags::POLLIN)];
    let polled = poll(&mut sources, PollTimeout::ZERO);
    polled.is_ok() && sources[0].revents().is_some_and(|events| events.contains(PollFlags::POLLIN))
}

/// Sends a byte over the link in the same way as those of a connection.
async fn probe(proxies: &Rc<Proxies>, from: HostIndex, to: HostIndex) -> ProbeResult {
    let (mut near, near_end) = duplex(1);
    let (far_end, mut far) = duplex(1);
    let number = proxies.plan.links.number(from, to);
    let link = proxies.plan.links.link(number);
    let dropped = link.counters().dropped;
    link.count_relayed_probe();
    let passage = tokio::task::spawn_local(forwarder::carry(Rc::clone(proxies), number, near_end, far_end));
    let held = link.impairment().map_or(Duration::ZERO, |impairment| impairment.delay + impairment.jitter);
    let arrives = async {
        near.write_all(&[1]).await?;
        far.read_u8().await
    };
    let is_dropped = async {
        while !(link.is_cut() && dropped < link.counters().dropped) {
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
    };
    let result = tokio::select! {
        Ok(_) = arrives => ProbeResult::Arrived,
        () = is_dropped => ProbeResult::Dropped,
        () = tokio::time::sleep(PROBE_TIMEOUT + held) => ProbeResult::Lost,
    };
    passage.abort();
    result
}
