//! The first program on the clients' host of a simulation. It runs the same clients as a real run, and gets their operations through its
//! standard input.

use std::io::{self, Write};
use std::os::fd::AsFd;

use contract::{Addresses, Clients, Pause};
use histories::Invocation;
use nemesis_policy::Roster;
use processes::clients::{ClientCommand, dispatch};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::net::unix::pipe::Receiver;
use tokio::sync::mpsc::unbounded_channel;
use tokio::sync::oneshot;
use tokio::task::{LocalSet, spawn_local};

use super::protocol::{self, Reply, Request};

/// The addresses of the nodes in a simulation.
pub fn addresses(roster: &Roster) -> Addresses {
    super::hosts::addresses(roster)
}

/// Serves requests until standard input ends.
pub fn serve(clients: Box<dyn Clients>) -> io::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    LocalSet::new().block_on(&runtime, async {
        let (commands, inbox) = unbounded_channel();
        spawn_local(dispatch(clients, inbox, |completion| reply(&completion.into())));
        let mut lines =
            BufReader::new(Receiver::from_owned_fd(io::stdin().as_fd().try_clone_to_owned()?)?).lines();
        while let Some(line) = lines.next_line().await? {
            commands
                .send(command(serde_json::from_str(&line)?))
                .map_err(|_| io::Error::other("the clients have ended"))?;
        }
        Ok(())
    })
}

fn command(request: Request) -> ClientCommand {
    match request {
        Request::Invoke { process, f, key, value } => {
            ClientCommand::Invoke(Invocation { process, f, key, value })
        }
        Request::Retire(process) => ClientCommand::Retire(process),
        Request::Pause(clients) => ClientCommand::Pause(clients.map_or(Pause::Nobody, Pause::EverySecondOf)),
        Request::SetMembers(members) => ClientCommand::SetMembers(members),
        Request::SetAddress(node, address) => ClientCommand::SetAddress(node, address.into()),
        Request::VerifyPause => ClientCommand::VerifyPause(replying(Reply::Checked)),
        Request::WarmUp => ClientCommand::WarmUp(replying(Reply::Checked)),
        Request::ReadReplicas { nodes, keys } => {
            ClientCommand::ReadCopies { nodes, keys, done: replying(Reply::Replicas) }
        }
    }
}

/// A channel whose value is sent as a reply.
fn replying<T: 'static>(as_reply: fn(T) -> Reply) -> oneshot::Sender<T> {
    let (done, result) = oneshot::channel();
    spawn_local(async move {
        if let Ok(result) = result.await {
            reply(&as_reply(result));
        }
    });
    done
}

fn reply(reply: &Reply) {
    // If standard output is closed, the simulation has ended.
    let _ = io::stdout().write_all(&protocol::line(reply));
}
