//! The thread of the clients.

use std::io;
use std::net::Ipv4Addr;
use std::sync::atomic::AtomicBool;
use std::sync::mpsc;
use std::time::Duration;

use crate::world::POLL_INTERVAL;
use crate::world::runtime_thread::RuntimeThread;
use contract::{Clients, Pause, ReplicaStates};
use histories::{Completion, Invocation, Key, Process};
use processes::clients::{ClientCommand, dispatch};
use processes::interrupt::continue_unless;
use replication::NodeId;
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::sync::oneshot;
use tokio::sync::oneshot::error::TryRecvError;

/// A handle of the clients' thread. Dropping it ends the thread.
#[derive(Debug)]
pub struct ClientThread {
    orders: UnboundedSender<ClientCommand>,
    _thread: RuntimeThread,
    completions: mpsc::Receiver<Completion>,
}

impl ClientThread {
    /// Starts a thread that runs `clients`.
    pub fn start(clients: Box<dyn Clients>) -> io::Result<Self> {
        let (orders, inbox) = unbounded_channel();
        let (outbox, completions) = mpsc::channel();
        let work =
            async move || dispatch(clients, inbox, move |completion| drop(outbox.send(completion))).await;
        Ok(Self { orders, _thread: RuntimeThread::start("clients", work)?, completions })
    }

    /// Hands `invocation` to the client of its process.
    pub fn invoke(&self, invocation: Invocation) {
        self.order(ClientCommand::Invoke(invocation));
    }

    /// Closes the client of `process`.
    pub fn retire(&self, process: Process) {
        self.order(ClientCommand::Retire(process));
    }

    /// Waits at most `limit` for a completion, and returns all completions so far.
    pub fn wait(&self, limit: Duration) -> Vec<Completion> {
        let Ok(first) = self.completions.recv_timeout(limit) else { return Vec::new() };
        std::iter::once(first).chain(self.completions.try_iter()).collect()
    }

    /// Lets the clients try their operations, as long as `should_continue` has no error. The inner error says how a client failed.
    pub(super) fn warm_up(
        &self,
        should_continue: impl Fn() -> io::Result<()>,
    ) -> io::Result<Result<(), String>> {
        self.ask(ClientCommand::WarmUp, should_continue)
    }

    /// Reads `keys` from each of `nodes` separately. `None` if the system does not allow that, or the user ends the run.
    pub(super) fn read_copies(
        &self,
        nodes: &[NodeId],
        keys: &[Key],
        interrupted: &AtomicBool,
    ) -> Option<ReplicaStates> {
        let order = |done| ClientCommand::ReadCopies { nodes: nodes.to_vec(), keys: keys.to_vec(), done };
        self.ask(order, || continue_unless(interrupted)).ok()?
    }

    /// Stops the clients that `pause` includes, and lets all others continue.
    pub(super) fn pause(&self, pause: Pause) {
        self.order(ClientCommand::Pause(pause));
    }

    pub(super) fn set_members(&self, members: &[NodeId]) {
        self.order(ClientCommand::SetMembers(members.to_vec()));
    }

    pub(super) fn set_address(&self, node: NodeId, address: Ipv4Addr) {
        self.order(ClientCommand::SetAddress(node, address.into()));
    }

    /// Whether these clients are stopped. The error says what runs.
    pub(super) fn verify_pause(&self, interrupted: &AtomicBool) -> Result<(), String> {
        self.ask(ClientCommand::VerifyPause, || continue_unless(interrupted))
            .map_err(|_| "the run was interrupted")?
    }

    fn order(&self, order: ClientCommand) {
        self.orders.send(order).expect("the clients' thread lives as long as its handle");
    }

    /// Sends a command, and waits for its result as long as `should_continue` has no error.
    fn ask<T>(
        &self,
        order: impl FnOnce(oneshot::Sender<T>) -> ClientCommand,
        should_continue: impl Fn() -> io::Result<()>,
    ) -> io::Result<T> {
        let (done, mut result) = oneshot::channel();
        self.order(order(done));
        loop {
            match result.try_recv() {
                Ok(result) => return Ok(result),
                Err(TryRecvError::Empty) => should_continue()?,
                Err(TryRecvError::Closed) => return Err(io::ErrorKind::Interrupted.into()),
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }
}
