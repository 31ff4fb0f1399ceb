//! Runs the clients: one asynchronous task for each process, fed by channels.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::pin::Pin;
use std::rc::Rc;

use contract::{Clients, Lifetime, Pause, ReplicaStates};
use histories::{Completion, Invocation, Key, Outcome, Process};
use replication::NodeId;
use serde_json::Value;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::{oneshot, watch};

#[derive(Debug)]
pub enum ClientCommand {
    Invoke(Invocation),
    Retire(Process),
    Pause(Pause),
    SetMembers(Vec<NodeId>),
    SetAddress(NodeId, IpAddr),
    VerifyPause(oneshot::Sender<Result<(), String>>),
    WarmUp(oneshot::Sender<Result<(), String>>),
    ReadCopies { nodes: Vec<NodeId>, keys: Vec<Key>, done: oneshot::Sender<Option<ReplicaStates>> },
}

/// Executes `orders` until their sender is dropped. Calls `done` for each completed operation.
pub async fn dispatch(
    clients: Box<dyn Clients>,
    mut orders: UnboundedReceiver<ClientCommand>,
    done: impl Fn(Completion) + Clone + 'static,
) {
    let clients: Rc<dyn Clients> = clients.into();
    let mut open: BTreeMap<Process, UnboundedSender<Invocation>> = BTreeMap::new();
    let (pauses, paused) = watch::channel(Pause::Nobody);
    while let Some(order) = orders.recv().await {
        match order {
            ClientCommand::Retire(process) if clients.lifetime() == Lifetime::Process => {
                drop(open.remove(&process))
            }
            ClientCommand::Retire(_) => {}
            ClientCommand::Pause(pause) => {
                pauses.send_replace(pause);
                clients.pause(pause);
            }
            ClientCommand::SetMembers(members) => clients.set_members(&members),
            ClientCommand::SetAddress(node, address) => clients.set_address(node, address),
            ClientCommand::VerifyPause(done) => drop(done.send(clients.verify_pause())),
            ClientCommand::WarmUp(done) => reply(clients.warm_up(), done).await,
            ClientCommand::ReadCopies { nodes, keys, done } => {
                if clients.shares_programs() {
                    // The readers take the programs of the closed clients, instead of starting new ones.
                    open.clear();
                    tokio::task::yield_now().await;
                }
                reply(read_copies(&*clients, &nodes, &keys), done).await
            }
            ClientCommand::Invoke(invocation) => {
                let client = clients.lifetime().client_of(invocation.process);
                let client =
                    open.entry(client).or_insert_with(|| run_client(client, &clients, &done, &paused));
                // If a client's task has ended, its operation is never completed, which the interpreter reports.
                drop(client.send(invocation));
            }
        }
    }
}

/// Runs `work` and sends its result to the waiting thread. Stops early if that thread stops waiting.
async fn reply<T>(work: impl Future<Output = T>, mut done: oneshot::Sender<T>) {
    let result = tokio::select! {
        result = work => result,
        () = done.closed() => return,
    };
    // This fails if the thread has stopped waiting.
    drop(done.send(result));
}

/// Reads every node's own copy of `keys`, one node after another.
async fn read_copies(clients: &dyn Clients, nodes: &[NodeId], keys: &[Key]) -> Option<ReplicaStates> {
    let mut copies = ReplicaStates::default();
    for &node in nodes {
        let mut client = clients.open_alone(node)?;
        for key in keys {
            // No process of the run has this number.
            let process = Process(u64::MAX);
            let read = Invocation { process, f: clients.reads_with(), key: key.clone(), value: Value::Null };
            match client.invoke(&read).await {
                Outcome::Ok(value) => copies.note(node, key, value),
                Outcome::Fail { error, .. } | Outcome::Info { error } => copies.note_unread(node, key, error),
            }
        }
    }
    Some(copies)
}

/// Executes `work`, which stands still while the client of `process` is paused.
async fn unless_paused<T>(
    mut work: Pin<Box<dyn Future<Output = T> + '_>>,
    process: Process,
    paused: &mut watch::Receiver<Pause>,
) -> T {
    loop {
        // The sender lives as long as the thread.
        drop(paused.wait_for(|pause| !pause.includes(process)).await);
        tokio::select! {
            result = &mut work => return result,
            Ok(_) = paused.wait_for(|pause| pause.includes(process)) => {}
        }
    }
}

/// Starts the task of the client that is named after `process`. It ends when its sender is dropped.
fn run_client(
    process: Process,
    clients: &Rc<dyn Clients>,
    done: &(impl Fn(Completion) + Clone + 'static),
    paused: &watch::Receiver<Pause>,
) -> UnboundedSender<Invocation> {
    let (invoke, mut inbox) = unbounded_channel::<Invocation>();
    let clients = Rc::clone(clients);
    let done = done.clone();
    let mut paused = paused.clone();
    tokio::task::spawn_local(async move {
        let mut client = clients.open(process);
        // A client is not idle while it waits for its next operation.
        while let Some(invocation) = tokio::select! {
            biased;
            invocation = inbox.recv() => invocation,
            never = unless_paused(client.idle(), process, &mut paused) => match never {},
        } {
            let outcome = unless_paused(client.invoke(&invocation), process, &mut paused).await;
            let node = client.answered_by().map(|node| node.as_str().into());
            done(Completion { process: invocation.process, outcome, node });
        }
    });
    invoke
}
