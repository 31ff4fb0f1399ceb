//! The client: it asks the node that tribunal names, and follows redirects for a second.

use std::io::{self, BufRead, BufReader, Write};
use std::net::TcpStream;
use std::thread::sleep;
use std::time::{Duration, Instant};

use serde::Deserialize;
use serde_json::{Value, json};

use crate::identity;
use crate::message::{CLIENT_PORT, Reply, Request};
use crate::network::{connect_by_name, line};

const TIMEOUT: Duration = Duration::from_secs(1);
const RETRY_PAUSE: Duration = Duration::from_millis(20);

#[derive(Deserialize)]
struct Question {
    node: String,
    #[serde(flatten)]
    request: Request,
}

/// Knows a node by its index in these lists.
pub(crate) struct Client {
    names: Vec<String>,
    connections: Vec<Option<BufReader<TcpStream>>>,
}

pub(crate) fn run(names: &[&str]) -> io::Result<()> {
    let mut client = Client::new(names);
    for question in io::stdin().lines() {
        let Question { node, request } = serde_json::from_str(&question?)?;
        let first = client.learn(node);
        let answer = match request.object.as_str() {
            "register" | "list" => client.perform(first, &request),
            _ => json!({"fail": "not-offered"}),
        };
        io::stdout().write_all(&line(&answer))?;
    }
    Ok(())
}

impl Client {
    pub(crate) fn new(names: &[&str]) -> Self {
        let connections = names.iter().map(|_| None).collect();
        Self { names: names.iter().map(|name| (*name).to_owned()).collect(), connections }
    }

    pub(crate) fn perform(&mut self, mut node: usize, request: &Request) -> Value {
        let deadline = Instant::now() + TIMEOUT;
        for attempt in 0.. {
            let Some(left) = deadline.checked_duration_since(Instant::now()) else { break };
            let leader = match self.ask(node, request, left) {
                Ok(Reply::Done(mut answer)) => {
                    answer["node"] = json!(self.names[node]);
                    return answer;
                }
                Ok(Reply::NotLeader(leader)) => leader.map(|id| self.learn(identity::name(id))),
                Err(error) if request.f != "read" => return json!({"info": error.to_string()}),
                Err(_) => None,
            };
            node = leader.unwrap_or((node + 1) % self.names.len());
            if 0 < attempt {
                sleep(RETRY_PAUSE);
            }
        }
        json!({"fail": "no leader"})
    }

    /// The index of a node, which may have joined since the client started.
    fn learn(&mut self, name: String) -> usize {
        if let Some(known) = self.names.iter().position(|other| *other == name) {
            return known;
        }
        self.connections.push(None);
        self.names.push(name);
        self.names.len() - 1
    }

    /// An error means that the request may have arrived.
    fn ask(&mut self, node: usize, request: &Request, timeout: Duration) -> io::Result<Reply> {
        let open = self.connections[node].take().filter(|connection| is_open(connection.get_ref()));
        let connection =
            open.or_else(|| connect_by_name(&self.names[node], CLIENT_PORT).ok().map(BufReader::new));
        let Some(mut connection) = connection else {
            return Ok(Reply::NotLeader(None));
        };
        connection.get_ref().set_read_timeout(Some(timeout))?;
        connection.get_mut().write_all(&line(request))?;
        let mut reply = String::new();
        connection.read_line(&mut reply)?;
        let reply = serde_json::from_str(&reply)?;
        self.connections[node] = Some(connection);
        Ok(reply)
    }
}

/// Whether the server has not closed an idle connection.
fn is_open(stream: &TcpStream) -> bool {
    let would_block = |error: io::Error| error.kind() == io::ErrorKind::WouldBlock;
    stream.set_nonblocking(true).is_ok()
        && stream.peek(&mut [0]).is_err_and(would_block)
        && stream.set_nonblocking(false).is_ok()
}
