//! Carries messages between nodes, over TCP or UDP, and requests from clients.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream, ToSocketAddrs, UdpSocket};
use std::sync::mpsc::{Receiver, Sender, SyncSender, channel, sync_channel};
use std::thread;
use std::time::Duration;

use serde::Serialize;

use crate::identity;
use crate::message::{CLIENT_PORT, Message, PEER_PORT, Reply, Request};

const CONNECT_TIMEOUT: Duration = Duration::from_millis(200);

/// Further messages to a peer are dropped while this many wait.
const QUEUE_MAX: usize = 256;

const DATAGRAM_BYTES_MAX: usize = 64 << 10;

#[derive(Debug)]
pub(crate) enum Input {
    Message(Message),
    Request(Request, Sender<Reply>),
}

#[derive(Debug)]
pub(crate) enum Network {
    /// A queue for the connection to each host.
    Tcp(BTreeMap<usize, SyncSender<Vec<u8>>>),
    /// Only for the founding members.
    Udp(UdpSocket, Vec<SocketAddr>),
    /// A connection for each message, only to the founding members.
    Dialling(Vec<SocketAddr>),
}

impl Network {
    pub(crate) fn tcp(names: &[&str], inputs: &Sender<Input>) -> io::Result<Self> {
        listen(PEER_PORT, inputs.clone(), read_messages)?;
        let hosts = names.iter().map(|name| identity::of_founder(name)).collect::<io::Result<Vec<_>>>()?;
        Ok(Self::Tcp(hosts.into_iter().map(|host| (host, open_queue(host))).collect()))
    }

    pub(crate) fn dialling(names: &[&str], inputs: &Sender<Input>) -> io::Result<Self> {
        listen(PEER_PORT, inputs.clone(), read_messages)?;
        Ok(Self::Dialling(addresses(names, PEER_PORT)?))
    }

    pub(crate) fn udp(names: &[&str], inputs: &Sender<Input>) -> io::Result<Self> {
        let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, PEER_PORT))?;
        let receiver = socket.try_clone()?;
        let inputs = inputs.clone();
        thread::spawn(move || {
            let mut bytes = vec![0; DATAGRAM_BYTES_MAX];
            loop {
                let message =
                    receiver.recv(&mut bytes).ok().map(|length| serde_json::from_slice(&bytes[..length]));
                if let Some(Ok(message)) = message {
                    let _ = inputs.send(Input::Message(message));
                }
            }
        });
        Ok(Self::Udp(socket, addresses(names, PEER_PORT)?))
    }

    /// The message may be lost.
    pub(crate) fn send(&mut self, to: usize, message: &Message) {
        match self {
            Self::Tcp(queues) => {
                let queue = queues.entry(identity::host(to)).or_insert_with_key(|host| open_queue(*host));
                drop(queue.try_send(line(message)));
            }
            Self::Udp(socket, addresses) => drop(socket.send_to(&line(message), addresses[to])),
            Self::Dialling(addresses) => {
                let address = addresses[to];
                let bytes = line(message);
                thread::spawn(move || connect(address)?.write_all(&bytes));
            }
        }
    }
}

pub(crate) fn listen_for_clients(inputs: &Sender<Input>) -> io::Result<()> {
    listen(CLIENT_PORT, inputs.clone(), answer_requests)
}

fn addresses(names: &[&str], port: u16) -> io::Result<Vec<SocketAddr>> {
    names.iter().map(|name| address(name, port)).collect()
}

fn address(name: &str, port: u16) -> io::Result<SocketAddr> {
    (name, port).to_socket_addrs()?.next().ok_or_else(|| io::Error::other(format!("{name} has no address")))
}

/// Resolves `name` each time, because a member may have moved to another address.
pub(crate) fn connect_by_name(name: &str, port: u16) -> io::Result<TcpStream> {
    connect(address(name, port)?)
}

fn connect(address: SocketAddr) -> io::Result<TcpStream> {
    let stream = TcpStream::connect_timeout(&address, CONNECT_TIMEOUT)?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

pub(crate) fn line(value: &impl Serialize) -> Vec<u8> {
    let mut bytes = serde_json::to_vec(value).expect("all keys are strings");
    bytes.push(b'\n');
    bytes
}

/// Serves each connection in a thread of its own.
fn listen(
    port: u16,
    inputs: Sender<Input>,
    serve: fn(&TcpStream, &Sender<Input>) -> Option<()>,
) -> io::Result<()> {
    let listener = TcpListener::bind((Ipv4Addr::UNSPECIFIED, port))?;
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let inputs = inputs.clone();
            thread::spawn(move || serve(&stream, &inputs));
        }
    });
    Ok(())
}

fn read_messages(stream: &TcpStream, inputs: &Sender<Input>) -> Option<()> {
    for line in BufReader::new(stream).lines() {
        inputs.send(Input::Message(serde_json::from_str(&line.ok()?).ok()?)).ok()?;
    }
    Some(())
}

fn answer_requests(mut stream: &TcpStream, inputs: &Sender<Input>) -> Option<()> {
    stream.set_nodelay(true).ok()?;
    for request in BufReader::new(stream).lines() {
        let (client, reply) = channel();
        inputs.send(Input::Request(serde_json::from_str(&request.ok()?).ok()?, client)).ok()?;
        stream.write_all(&line(&reply.recv().ok()?)).ok()?;
    }
    Some(())
}

fn open_queue(host: usize) -> SyncSender<Vec<u8>> {
    let (queue, lines) = sync_channel(QUEUE_MAX);
    thread::spawn(move || write_lines(&identity::name(host), &lines));
    queue
}

/// A line is lost if its connection has broken or cannot be made.
fn write_lines(name: &str, lines: &Receiver<Vec<u8>>) {
    let mut connection = None;
    for line in lines {
        connection = connection.or_else(|| connect_by_name(name, PEER_PORT).ok());
        if connection.as_ref().is_none_or(|mut stream| stream.write_all(&line).is_err()) {
            connection = None;
            lines.try_iter().for_each(drop);
        }
    }
}
