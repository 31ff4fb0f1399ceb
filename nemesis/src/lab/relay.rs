//! The relay: takes the place of the switch where nodes share the machine's network. It carries connections, not packets.
//!
//! Every host has a loopback address of its own, and so has every link between two hosts. A filter holds the calls with which programs
//! bind and connect their sockets; the relay puts other addresses there: a server that listens on every address listens on that of its host,
//! and a connection to another host goes to the address of their link, where the relay accepts it and carries its bytes by the rules of the
//! link. Servers and clients need no other settings.

mod answers;
mod area;
mod gate;
mod pump;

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
use super::probe::{PROBE_LIMIT, ProbeResult};
use answers::{Answer, Answers};
use area::Area;
use gate::Gates;

/// How often to check whether a probe was dropped.
const LOOK_INTERVAL: Duration = Duration::from_millis(1);

/// The relay of an open lab.
#[derive(Debug)]
pub(super) struct Relay {
    orders: UnboundedSender<Order>,
    changes: watch::Sender<()>,
    area: Arc<Area>,
}

/// The network of a lab, as the thread of the relay sees it.
#[derive(Debug, Clone)]
struct Plan {
    area: Arc<Area>,
    /// In the order of their addresses; the clients are the last.
    hosts: Vec<NodeId>,
    links: Arc<Links>,
    seed: u64,
    /// Changes whenever a link was cut or mended.
    changes: watch::Receiver<()>,
}

enum Order {
    Listen(Listener),
    Open(Plan),
    Close,
    NameHosts(PathBuf),
    Probe { from: HostIndex, to: HostIndex, result: std::sync::mpsc::Sender<ProbeResult> },
}

impl Relay {
    /// Carries the connections between `hosts` from now on. Every program that the calling thread starts afterwards is one of them.
    ///
    /// # Errors
    /// When the machine lets no process answer the calls of another one, or has no free addresses.
    pub(super) fn open(hosts: Vec<NodeId>, links: Arc<Links>, seed: u64) -> io::Result<Self> {
        let orders = thread()?;
        let (changes, changed) = watch::channel(());
        let area = Arc::new(Area::find()?);
        let plan = Plan { area: Arc::clone(&area), hosts, links, seed, changes: changed };
        order(&orders, Order::Open(plan));
        Ok(Self { orders, changes, area })
    }

    pub(super) fn address(&self, host: HostIndex) -> Ipv4Addr {
        self.area.host(host)
    }

    /// Tells the relay that a link was cut or mended.
    pub(super) fn note_change(&self) {
        self.changes.send_replace(());
    }

    /// Sends a byte over a link, and returns what happened to it.
    pub(super) fn probe(&self, from: HostIndex, to: HostIndex) -> ProbeResult {
        let (result, probed) = std::sync::mpsc::channel();
        order(&self.orders, Order::Probe { from, to, result });
        probed.recv().unwrap_or(ProbeResult::Lost)
    }
}

/// Lets programs of the open lab find these names of hosts where they look for those of the machine.
pub(super) fn name_hosts(names: PathBuf) -> io::Result<()> {
    order(&thread()?, Order::NameHosts(names));
    Ok(())
}

/// Lets a server listen on every address, and tries whether it listens on that of its host.
pub(super) fn try_out() -> io::Result<()> {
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
        order(&self.orders, Order::Close);
    }
}

fn order(orders: &UnboundedSender<Order>, order: Order) {
    // The thread lives as long as the process.
    let _ = orders.send(order);
}

/// The thread of the relay, which serves all labs of this process one after the other: a filter stays until its process ends.
fn thread() -> io::Result<UnboundedSender<Order>> {
    static ORDERS: Mutex<Option<UnboundedSender<Order>>> = Mutex::new(None);
    let mut known = ORDERS.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(orders) = &*known {
        return Ok(orders.clone());
    }
    let (orders, inbox) = unbounded_channel();
    let runtime = runtime::Builder::new_current_thread().enable_all().build()?;
    // It begins before there is a filter, so its own calls are never held.
    thread::Builder::new()
        .name("lab-relay".to_owned())
        .spawn(move || LocalSet::new().block_on(&runtime, carry_out(inbox)))?;
    let listener = calls::filter::install(answers::filter())?;
    order(&orders, Order::Listen(Listener(listener)));
    *known = Some(orders.clone());
    Ok(orders)
}

async fn carry_out(mut orders: UnboundedReceiver<Order>) {
    let answers = Rc::new(Answers::default());
    while let Some(order) = orders.recv().await {
        match order {
            Order::Listen(listener) => drop(tokio::task::spawn_local(listen(listener, Rc::clone(&answers)))),
            Order::Open(plan) => answers.serve(Some(Rc::new(Gates::new(plan)))),
            Order::Close => answers.serve(None),
            Order::NameHosts(names) => answers.name_hosts(names),
            Order::Probe { from, to, result } => {
                let gates = answers.gates();
                tokio::task::spawn_local(async move {
                    let probed = match gates {
                        Some(gates) => probe(&gates, from, to).await,
                        None => ProbeResult::Lost,
                    };
                    // Its receiver waits without a limit.
                    let _ = result.send(probed);
                });
            }
        }
    }
}

/// Answers every call that the filter holds.
async fn listen(listener: Listener, answers: Rc<Answers>) {
    // SAFETY: a listener always gives the descriptor that it owns.
    let listener = unsafe { AsyncFd::register(listener) };
    let listener = Rc::new(listener.expect("the runtime of this thread takes any descriptor"));
    loop {
        let Ok(mut ready) = listener.readable().await else { return };
        while has_call(listener.get_ref()) {
            if let Some(call) = listener.get_ref().next() {
                let (listener, answers) = (Rc::clone(&listener), Rc::clone(&answers));
                tokio::task::spawn_local(async move {
                    match answers.to(&call).await {
                        Ok(Answer::Pass) => listener.get_ref().pass(call),
                        Ok(Answer::Opens(file)) => listener.get_ref().hand_over(call, file.as_fd()),
                        Err(errno) => listener.get_ref().refuse(call, errno),
                    }
                });
            }
        }
        ready.clear_ready();
    }
}

/// Whether a call waits: to receive one would otherwise block.
fn has_call(listener: &Listener) -> bool {
    let mut sources = [PollFd::new(listener.as_fd(), PollFlags::POLLIN)];
    let polled = poll(&mut sources, PollTimeout::ZERO);
    polled.is_ok() && sources[0].revents().is_some_and(|events| events.contains(PollFlags::POLLIN))
}

/// Lets a byte pass as those of every connection do.
async fn probe(gates: &Rc<Gates>, from: HostIndex, to: HostIndex) -> ProbeResult {
    let ((mut near, near_end), (far_end, mut far)) = (duplex(1), duplex(1));
    let number = gates.plan.links.number(from, to);
    let link = gates.plan.links.link(number);
    let dropped = link.counters().dropped;
    let passage = tokio::task::spawn_local(pump::carry(Rc::clone(gates), number, near_end, far_end));
    let held = link.impairment().map_or(Duration::ZERO, |impairment| impairment.delay + impairment.jitter);
    let arrives = async {
        near.write_all(&[1]).await?;
        far.read_u8().await
    };
    let is_dropped = async {
        while !(link.is_cut() && dropped < link.counters().dropped) {
            tokio::time::sleep(LOOK_INTERVAL).await;
        }
    };
    let result = tokio::select! {
        Ok(_) = arrives => ProbeResult::Arrived,
        () = is_dropped => ProbeResult::Dropped,
        () = tokio::time::sleep(PROBE_LIMIT + held) => ProbeResult::Lost,
    };
    passage.abort();
    result
}
