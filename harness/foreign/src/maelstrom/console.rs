//! Prints the logs of the nodes during a run, if the settings ask for that.

use std::io::{self, Write};
use std::path::Path;
use std::thread;
use std::time::Duration;

use contract::Addresses;
use contract::event_log::EventLog as Tail;
use histories::plain;

use super::net_log::NET_LOG;
use super::settings::Settings;

/// Time between two reads of the logs.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Starts a thread that copies the logs of the nodes in `directory` to standard error, each line prefixed with the name of its node.
pub(crate) fn follow(settings: &Settings, addresses: &Addresses, directory: &Path) {
    let mut names = Vec::new();
    if settings.log_stderr {
        names.push("stderr.log");
    }
    if settings.log_net_send || settings.log_net_recv {
        names.push(NET_LOG);
    }
    if names.is_empty() {
        return;
    }
    let mut tails = Vec::new();
    for node in addresses.0.keys() {
        tails.extend(names.iter().map(|name| (*node, Tail::new(directory.join(node.as_str()).join(name)))));
    }
    thread::spawn(move || -> io::Result<()> {
        loop {
            for (node, tail) in &mut tails {
                for line in tail.fresh_lines()? {
                    io::stderr().write_all(format!("{node}: {}\n", plain(&line)).as_bytes())?;
                }
            }
            thread::sleep(POLL_INTERVAL);
        }
    });
}
