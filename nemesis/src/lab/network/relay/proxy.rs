//! The proxies on which the relay accepts connections: one for each link and port that a program has connected to.
//!
//! While a link is cut in either direction, its proxies drop SYNs, and the client's kernel retries later, as on a real network.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::rc::Rc;
use std::time::Duration;

use nemesis_policy::ConnectionFault;
use nix::sys::socket::{Backlog, listen, setsockopt, sockopt};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::time::{Instant, sleep, timeout};

use super::{Plan, forwarder};
use crate::lab::network::address::HostIndex;
use crate::lab::network::links::LinkState;
use crate::lab::network::time::SwitchTime;

/// A server that has not accepted a connection after this time may be busy or paused.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(100);

/// How often to check a link that may come up by itself.
const CHECK_INTERVAL: Duration = Duration::from_millis(5);

/// How many connections may wait until the relay accepts them.
const BACKLOG: i32 = 1_024;

/// 100 % in parts per million.
const ALL_PPM: u32 = 1_000_000;

/// A link, and the port of a server behind it.
type Route = (HostIndex, HostIndex, u16);

/// The proxies of a lab.
#[derive(Debug)]
pub(super) struct Proxies {
    pub(super) plan: Plan,
    began: Instant,
    made: RefCell<BTreeSet<Route>>,
    /// Connections to servers for which the relay has not yet accepted the program's end.
    waiting: RefCell<BTreeMap<Route, VecDeque<TcpStream>>>,
}

impl Proxies {
    pub(super) fn new(plan: Plan) -> Self {
        Self { plan, began: Instant::now(), made: RefCell::default(), waiting: RefCell::default() }
    }

    /// The address to which `from` must connect to reach this port of `to`.
    pub(super) async fn address_for(
        self: &Rc<Self>,
        from: HostIndex,
        to: HostIndex,
        port: u16,
    ) -> Result<Ipv4Addr, i32> {
        let way = (from, to, port);
        let address = self.plan.area.link(from, to);
        let refused = |error: io::Error| error.raw_os_error().unwrap_or(libc::ECONNREFUSED);
        let is_new = self.made.borrow_mut().insert(way);
        if is_new {
            let listener = TcpListener::bind((address, port)).await.map_err(refused)?;
            tokio::task::spawn_local(Rc::clone(self).serve(way, listener));
        }
        // After a timeout it is tried again when the program's end is accepted.
        if self.is_open(way)
            && let Ok(server) = timeout(CONNECT_TIMEOUT, self.connect(way)).await
        {
            let server = server.map_err(refused)?;
            self.waiting.borrow_mut().entry(way).or_default().push_back(server);
        }
        Ok(address)
    }

    /// Whether bytes pass over this link now.
    pub(super) fn passes(&self, link: &LinkState) -> bool {
        let now = SwitchTime(u64::try_from(self.began.elapsed().as_nanos()).unwrap_or(u64::MAX));
        let impairment = link.impairment();
        link.is_open() && impairment.is_none_or(|it| it.loss_ppm < ALL_PPM && !it.is_down(now))
    }

    /// Waits until `is_so`, or until the lab is closed.
    pub(super) async fn until(&self, is_so: impl Fn() -> bool) {
        let mut changes = self.plan.changes.clone();
        while !is_so() {
            tokio::select! {
                changed = changes.changed() => if changed.is_err() { return },
                () = sleep(CHECK_INTERVAL) => {}
            }
        }
    }

    /// Whether packets pass in both directions, as they must to begin a connection.
    fn is_open(&self, (from, to, _): Route) -> bool {
        let links = &self.plan.links;
        [(from, to), (to, from)].iter().all(|(from, to)| self.passes(links.link(links.number(*from, *to))))
    }

    /// Connects to a server from the address of the host that asks.
    async fn connect(&self, (from, to, port): Route) -> io::Result<TcpStream> {
        let socket = TcpSocket::new_v4()?;
        socket.bind((self.plan.area.host(from), 0).into())?;
        socket.connect((self.plan.area.host(to), port).into()).await
    }

    /// Accepts connections as long as the lab is open.
    async fn serve(self: Rc<Self>, way: Route, listener: TcpListener) {
        let mut fillers = BTreeSet::new();
        let mut changes = self.plan.changes.clone();
        loop {
            if !self.is_open(way) {
                fillers.extend(self.drop_syns(way, &listener).await);
            }
            tokio::select! {
                accepted = listener.accept() => match accepted {
                    Ok((_, client)) if fillers.remove(&client) => {}
                    Ok((client, _)) => drop(tokio::task::spawn_local(Rc::clone(&self).join(way, client))),
                    // The process has no descriptor left.
                    Err(_) => sleep(CHECK_INTERVAL).await,
                },
                changed = changes.changed() => if changed.is_err() { return },
            }
        }
    }

    /// Drops SYNs until the route is open: the accept queue has one slot, which the relay fills with a connection of its own. Returns the
    /// address of that connection.
    async fn drop_syns(&self, way: Route, listener: &TcpListener) -> Option<SocketAddr> {
        let limit = |most| listen(listener, Backlog::new(most).expect("the number is small"));
        // If the kernel refused this, the bytes of new connections would still be held.
        let _ = limit(0);
        let address = listener.local_addr().ok()?;
        // If it gets no answer, the queue is full already.
        let filler = timeout(CHECK_INTERVAL, TcpStream::connect(address)).await.ok().and_then(Result::ok);
        self.until(|| self.is_open(way)).await;
        let _ = limit(BACKLOG);
        filler?.local_addr().ok()
    }

    /// Forwards the bytes between a program and the server that it connected to.
    async fn join(self: Rc<Self>, way: Route, mut client: TcpStream) {
        let waiting = self.waiting.borrow_mut().get_mut(&way).and_then(VecDeque::pop_front);
        let server = match waiting {
            Some(server) => Ok(server),
            None => self.connect(way).await,
        };
        // Otherwise the program finds its connection closed.
        let Ok(mut server) = server else { return };
        // Nagle's algorithm would delay bytes without a fault.
        let _ = client.set_nodelay(true).and(server.set_nodelay(true));
        let (from_client, to_client) = client.split();
        let (from_server, to_server) = server.split();
        let (from, to, _) = way;
        let number = |from, to| self.plan.links.number(from, to);
        let carried = tokio::try_join!(
            forwarder::carry(Rc::clone(&self), number(from, to), from_client, to_server),
            forwarder::carry(Rc::clone(&self), number(to, from), from_server, to_client),
        );
        let Err(forwarder::Broken { link, how }) = carried else { return };
        let [sender, receiver] = if link == number(from, to) { [client, server] } else { [server, client] };
        reset(sender);
        if how == ConnectionFault::Silence {
            self.until(|| self.plan.links.link(link).breakage().is_none()).await;
            // A program that only waits never learns of it.
            let _ = receiver.peek(&mut [0]).await;
        }
        reset(receiver);
    }
}

fn reset(connection: TcpStream) {
    // If this fails, the connection is closed in the orderly way.
    let _ = setsockopt(&connection, sockopt::Linger, &libc::linger { l_onoff: 1, l_linger: 0 });
    drop(connection);
}
