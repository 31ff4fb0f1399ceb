//! Threads that send a program's messages over the network, one after the other.

use std::collections::VecDeque;
use std::net::{SocketAddr, TcpStream};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;
use std::time::Instant;

use super::connection::{self, LOST_AFTER, RETRY_INTERVAL};
use super::message::{Message, send};

/// The most messages that wait for a connection from the clients' host.
const WAITING_MAX: usize = 10_000;

/// What the sender to the clients' host gets.
pub(super) enum Outgoing {
    Message(Message),
    /// The latest connection from there.
    Connection(TcpStream),
}

/// Sends messages to the node at `address`. Those that wait too long for a connection are lost.
pub(super) fn to_node(address: SocketAddr) -> Sender<(Instant, Message)> {
    let (sender, outbox) = channel::<(Instant, Message)>();
    thread::spawn(move || {
        let mut open = None;
        while let Ok((output, message)) = outbox.recv() {
            let sent = |mut stream: TcpStream| send(&mut stream, &message).ok().map(|()| stream);
            open = open.and_then(sent).or_else(|| connect(address, output + LOST_AFTER).and_then(sent));
        }
    });
    sender
}

/// A connection to `address`, unless there is none `by` then. A node may be a moment late with its start.
fn connect(address: SocketAddr, by: Instant) -> Option<TcpStream> {
    while Instant::now() < by {
        match connection::open(address) {
            Ok(stream) => return Some(stream),
            Err(_) => thread::sleep(RETRY_INTERVAL),
        }
    }
    None
}

/// Sends messages to the clients' host, which opens the connection.
pub(super) fn to_clients() -> Sender<Outgoing> {
    let (sender, outbox) = channel();
    thread::spawn(move || forward(&outbox));
    sender
}

fn forward(outbox: &Receiver<Outgoing>) {
    let mut open = None::<TcpStream>;
    let mut waiting = VecDeque::new();
    while let Ok(next) = outbox.recv() {
        match next {
            Outgoing::Connection(stream) => open = Some(stream),
            Outgoing::Message(message) => waiting.push_back(message),
        }
        if WAITING_MAX < waiting.len() {
            waiting.pop_front();
        }
        while let Some(stream) = &mut open
            && let Some(message) = waiting.pop_front()
        {
            if send(stream, &message).is_err() {
                open = None;
            }
        }
    }
}
