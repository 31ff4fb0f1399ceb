//! Runs on each node: carries messages between the node's program and the network.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Read};
use std::net::{TcpListener, TcpStream};
use std::process::Child;
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, OnceLock};
use std::thread;
use std::time::Instant;

use contract::{Addresses, Place};
use serde_json::json;
use systems::NodeId;

use super::connection;
use super::inbox::Inbox;
use super::message::{BYTES_MAX, Message, body, receive};
use super::sender::{Outward, to_clients, to_node};
use super::settings::Settings;

/// The name of the clients' host as the sender of the first message of its connection.
pub(super) const CLIENTS: &str = "clients";

/// The client that sends a program its first message.
const GREETER: &str = "c0";

/// The longest part of a wrong line that is shown, in characters.
const SHOWN_MAX: usize = 200;

/// Carries the messages of one program.
#[derive(Debug)]
pub(crate) struct Carrier {
    node: NodeId,
    /// The way to the program itself.
    own: Sender<Message>,
    peers: BTreeMap<String, Sender<(Instant, Message)>>,
    clients: Sender<Outward>,
    /// Set when the program has answered its first message.
    greeted: OnceLock<()>,
    /// How it broke the protocol.
    mistake: OnceLock<String>,
}

impl Carrier {
    /// Begins to carry the messages of `program`, whose input and output are pipes. Fails if the node cannot listen at its address.
    pub(crate) fn start(
        program: &mut Child,
        node: NodeId,
        place: &Place,
        settings: Settings,
    ) -> io::Result<Arc<Self>> {
        let Place { ref addresses, seed, .. } = *place;
        let (input, output) = program.stdin.take().zip(program.stdout.take()).expect("both are pipes");
        let (own, arrivals) = channel();
        let peers = addresses.0.iter().filter(|(peer, _)| **peer != node);
        let peers = peers.map(|(peer, address)| (peer.to_string(), to_node(*address))).collect();
        own.send(greeting(node, addresses)).expect("the inbox exists");
        let listener = TcpListener::bind(addresses.0[&node])?;
        let (greeted, mistake) = Default::default();
        let carrier = Arc::new(Self { node, own, peers, clients: to_clients(), greeted, mistake });
        let (inward, outward) = (Arc::clone(&carrier), Arc::clone(&carrier));
        thread::spawn(move || Inbox::new(settings, seed).deliver(&arrivals, input));
        thread::spawn(move || inward.accept(&listener));
        thread::spawn(move || {
            let mut output = BufReader::new(output);
            if let Err(said) = outward.carry(&mut output) {
                outward.mistake.get_or_init(|| said);
                // The program's complaint about a closed pipe would hide its mistake.
                let _ = io::copy(&mut output, &mut io::sink());
            }
        });
        Ok(carrier)
    }

    /// Whether the program is ready. Fails if it has said something that is no message.
    pub(crate) fn is_ready(&self) -> io::Result<bool> {
        match self.mistake.get() {
            Some(mistake) => Err(io::Error::other(mistake.clone())),
            None => Ok(self.greeted.get().is_some()),
        }
    }

    /// Carries everything that the program says. The error is a line that is no message.
    fn carry(&self, output: &mut impl BufRead) -> Result<(), String> {
        let mut line = Vec::new();
        while let Ok(1..) = output.take(BYTES_MAX as u64).read_until(b'\n', &mut line) {
            if !line.trim_ascii().is_empty() {
                self.send(serde_json::from_slice(&line).map_err(|_| no_message(&line))?)?;
            }
            line.clear();
        }
        Ok(())
    }

    fn send(&self, message: Message) -> Result<(), String> {
        // A channel is closed only if its thread has ended, and then this process ends, too.
        if message.dest == GREETER {
            if message.kind() != "init_ok" {
                return Err(format!("the program answered `init` with {}", json!(message.body)));
            }
            self.greeted.get_or_init(|| ());
        } else if message.dest == self.node.as_str() {
            let _ = self.own.send(message);
        } else if let Some(peer) = self.peers.get(&message.dest) {
            let _ = peer.send((Instant::now(), message));
        } else {
            let _ = self.clients.send(Outward::Message(message));
        }
        Ok(())
    }

    /// Hands everything that arrives to the program.
    fn accept(self: Arc<Self>, listener: &TcpListener) {
        for stream in listener.incoming().flatten() {
            let carrier = Arc::clone(&self);
            // After an error, the other side opens the connection again.
            thread::spawn(move || carrier.read(stream));
        }
    }

    fn read(&self, mut stream: TcpStream) -> io::Result<()> {
        connection::prepare(&stream)?;
        loop {
            let message = receive(&mut stream)?;
            if message.src == CLIENTS {
                self.clients.send(Outward::Connection(stream.try_clone()?)).map_err(io::Error::other)?;
            } else {
                self.own.send(message).map_err(io::Error::other)?;
            }
        }
    }
}

fn greeting(node: NodeId, addresses: &Addresses) -> Message {
    let nodes: Vec<&str> = addresses.0.keys().map(NodeId::as_str).collect();
    let init = json!({"type": "init", "msg_id": 1, "node_id": node.as_str(), "node_ids": nodes});
    Message { src: GREETER.to_owned(), dest: node.to_string(), body: body(init) }
}

fn no_message(line: &[u8]) -> String {
    let shown: String = String::from_utf8_lossy(line).trim().chars().take(SHOWN_MAX).collect();
    format!(
        "the program printed {shown:?}, which is no message such as {{\"src\":..,\"dest\":..,\"body\":{{\"type\":..}}}}; \
         it has to log to standard error"
    )
}
