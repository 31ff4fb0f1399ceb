//! Runs on each node: carries messages between the node's program and the network.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::process::{Child, ChildStdin, ChildStdout};
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, Mutex, OnceLock};
use std::thread;
use std::time::{Duration, Instant};

use contract::NodeConfig;
use histories::plain;
use replication::NodeId;
use serde_json::json;

use super::connection::{self, RETRY_INTERVAL};
use super::counter::Counter;
use super::inbox::{Inbox, Incoming};
use super::message::{BYTES_MAX, Message, receive};
use super::names::{SERVICES, is_client};
use super::net_log::NetLog;
use super::sender::{Outgoing, to_clients, to_node};
use super::settings::Settings;
use crate::{antithesis, lock};

/// The name of the clients' host as the sender of the first message of its connection.
pub(super) const CLIENTS: &str = "clients";

/// The client that sends a program its first message.
const INIT_CLIENT: &str = "c0";

/// The longest part of a wrong line that is shown, in characters.
const SHOWN_MAX: usize = 200;

/// Programs that ask each other before they answer `init` would wait forever. So a program that has sent a peer something gets the requests
/// of its peers after this time at the latest.
const HOLD_TIME_MAX: Duration = Duration::from_secs(3);

/// The longest wait for the rest of the output of a program that has ended. A child of it may keep the pipe open.
const OUTPUT_DRAIN_TIMEOUT: Duration = Duration::from_secs(1);

/// Carries the messages of one program.
#[derive(Debug)]
pub(crate) struct Relay {
    node: NodeId,
    /// The channel to the program itself.
    inbox: Sender<Incoming>,
    peers: BTreeMap<String, Sender<(Instant, Message)>>,
    clients: Sender<Outgoing>,
    counter: Mutex<Counter>,
    log: NetLog,
    /// Set when the program has answered its first message.
    initialized: OnceLock<()>,
    /// Set when the program has closed its output, or has broken the protocol; then it says how.
    end: OnceLock<Result<(), String>>,
    /// Gets a byte when one of the two is set.
    supervisor: UnixStream,
}

impl Relay {
    /// Begins to carry the messages of `program`, whose input and output are pipes. Fails if the node cannot listen at its address, or cannot
    /// write to its `home`.
    pub(crate) fn start(
        program: &mut Child,
        node: NodeId,
        config: &NodeConfig,
        settings: &Settings,
        home: &Path,
        supervisor: UnixStream,
    ) -> io::Result<Arc<Self>> {
        let (input, output) = program.stdin.take().zip(program.stdout.take()).expect("both are pipes");
        let (inbox, arrivals) = channel();
        let listener = TcpListener::bind(config.addresses.0[&node])?;
        let peers = config.addresses.0.iter().filter(|(peer, _)| **peer != node);
        let relay = Arc::new(Self {
            node,
            inbox,
            peers: peers.map(|(peer, address)| (peer.to_string(), to_node(*address))).collect(),
            clients: to_clients(),
            counter: Mutex::new(Counter::open(home)?),
            log: NetLog::open(settings, home)?,
            initialized: OnceLock::new(),
            end: OnceLock::new(),
            supervisor,
        });
        relay.send_init(config);
        let inbox = Inbox::new(settings.clone(), config.seed);
        let [writer, acceptor, reader] = [(); 3].map(|()| Arc::clone(&relay));
        thread::spawn(move || inbox.run(&arrivals, |line| writer.deliver(line, &input)));
        thread::spawn(move || acceptor.accept(&listener));
        thread::spawn(move || reader.read_output(output));
        Ok(relay)
    }

    /// Whether the program has answered `init`.
    pub(crate) fn is_ready(&self) -> bool {
        self.initialized.get().is_some()
    }

    /// How the program has broken the protocol.
    pub(crate) fn protocol_error(&self) -> Option<&str> {
        self.end.get()?.as_ref().err().map(String::as_str)
    }

    /// Waits until the last lines of a program that has ended have been read.
    pub(crate) fn await_end_of_output(&self) {
        let give_up = Instant::now() + OUTPUT_DRAIN_TIMEOUT;
        while self.end.get().is_none() && Instant::now() < give_up {
            thread::sleep(RETRY_INTERVAL);
        }
    }

    fn wake_supervisor(&self) {
        // The other end is open as long as this process runs.
        let _ = (&self.supervisor).write(&[0]);
    }

    fn send_init(&self, config: &NodeConfig) {
        let nodes: Vec<&str> = config.addresses.0.keys().map(NodeId::as_str).collect();
        let init = json!({"type": "init", "msg_id": 1, "node_id": self.node, "node_ids": nodes});
        let init = Message::new(INIT_CLIENT, self.node.as_str(), &init);
        lock(&self.counter).count(&init);
        self.inbox.send(Incoming::Own(init)).expect("the inbox exists");
    }

    fn deliver(&self, line: &str, mut program: &ChildStdin) {
        self.log.received(line.as_bytes());
        // This fails if the program has ended, and then the node ends, too.
        let _ = program.write_all(line.as_bytes());
    }

    fn read_output(&self, output: ChildStdout) {
        let mut output = BufReader::new(output);
        let end = self.carry(&mut output);
        self.end.get_or_init(|| end);
        self.wake_supervisor();
        // The program's error about a closed pipe would hide its protocol violation.
        let _ = io::copy(&mut output, &mut io::sink());
    }

    /// Forwards everything that the program prints. The error describes a line that breaks the protocol.
    fn carry(&self, output: &mut impl BufRead) -> Result<(), String> {
        let mut line = Vec::new();
        while let Ok(1..) = output.take(BYTES_MAX as u64 + 1).read_until(b'\n', &mut line) {
            if !line.trim_ascii().is_empty() && !line.starts_with(antithesis::BANNER.as_bytes()) {
                self.log.sent(&line);
                let message = self
                    .check(&line)
                    .map_err(|defect| format!("the program printed {}, {defect}", shown(&line)))?;
                self.send(message);
            }
            line.clear();
        }
        Ok(())
    }

    /// The message in `line`, or its defect.
    fn check(&self, line: &[u8]) -> Result<Message, String> {
        if BYTES_MAX < line.len() {
            return Err(format!("which is longer than {} MiB", BYTES_MAX >> 20));
        }
        let message = Message::parse(line)?;
        // The sender need not be this node: a program may forward the message of another.
        for (field, name) in [("src", message.src.as_str()), ("dest", message.dest.as_str())] {
            let is_node = name == self.node.as_str() || self.peers.contains_key(name);
            if !(is_node || is_client(name) || SERVICES.contains(&name)) {
                return Err(format!("whose `{field}` is not a node, a client or a service"));
            }
        }
        if message.dest == INIT_CLIENT && message.kind != "init_ok" && !self.is_ready() {
            return Err("but the reply to `init` must have the type `init_ok`".to_owned());
        }
        Ok(message)
    }

    fn send(&self, message: Message) {
        lock(&self.counter).count(&message);
        // A channel is closed only if its thread has ended, and then this process ends, too.
        if message.dest == INIT_CLIENT {
            let is_first_answer = self.initialized.set(()).is_ok();
            if is_first_answer {
                self.wake_supervisor();
            }
            let _ = self.inbox.send(Incoming::OpenAt(Instant::now()));
        } else if message.dest == self.node.as_str() {
            let _ = self.inbox.send(Incoming::Own(message));
        } else if let Some(peer) = self.peers.get(&message.dest) {
            if !self.is_ready() {
                let _ = self.inbox.send(Incoming::OpenAt(Instant::now() + HOLD_TIME_MAX));
            }
            let _ = peer.send((Instant::now(), message));
        } else {
            let _ = self.clients.send(Outgoing::Message(message));
        }
    }

    /// Hands everything that arrives to the program.
    fn accept(self: Arc<Self>, listener: &TcpListener) {
        for stream in listener.incoming().flatten() {
            let relay = Arc::clone(&self);
            // After an error, the other side opens the connection again.
            thread::spawn(move || relay.read(stream));
        }
    }

    fn read(&self, mut stream: TcpStream) -> io::Result<()> {
        connection::prepare(&stream)?;
        let mut is_from_hub = false;
        loop {
            let message = receive(&mut stream)?;
            if message.src == CLIENTS {
                is_from_hub = true;
                self.clients.send(Outgoing::Connection(stream.try_clone()?)).map_err(io::Error::other)?;
                continue;
            }
            // A peer has counted its message when it sent it.
            if is_from_hub {
                lock(&self.counter).count(&message);
            }
            self.inbox.send(Incoming::Arrived(message)).map_err(io::Error::other)?;
        }
    }
}

/// The beginning of `line`: as it is if it looks like a JSON object, otherwise in quotes.
fn shown(line: &[u8]) -> String {
    let text: String = String::from_utf8_lossy(line).trim().chars().take(SHOWN_MAX).collect();
    if text.starts_with('{') { plain(&text) } else { format!("{text:?}") }
}
