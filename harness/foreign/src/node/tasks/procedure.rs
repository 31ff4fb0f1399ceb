//! Runs one command of the operator, as often as it takes, and lets the other members confirm a change.
//!
//! A command that fails may have had its effect, and then fails again each time. So after a failure, `list` decides. One member's list may
//! be stale, so all of them have to agree.

use std::io;
use std::time::{Duration, Instant};

use nemesis_policy::runbook::{Member, Task};

use super::Orders;
use crate::manifest::CommandLine;
use crate::node::Node;
use crate::node::output::shortened;
use crate::node::probe::{Pace, Prober, Shell};
use crate::node::wakeup::Woken;
use crate::printed::Printed;

/// Time between a failure and the next attempt.
const RETRY_INTERVAL: Duration = Duration::from_millis(250);

/// The directory in a node's home with the last output of each task.
const LOGS: &str = "tasks";

pub(super) struct Procedure<'a> {
    /// `None` if there is only something to confirm.
    command: Option<&'a CommandLine>,
    confirmation: Option<Confirmation<'a>>,
    /// The time limit of one run of a command.
    limit: Duration,
    state: State,
    attempts: usize,
    /// Why the command has failed, until it succeeds.
    failure: Option<String>,
    /// The number of members whose list has confirmed the change.
    confirmations: usize,
}

/// What the lists of the other members show once a change is made.
#[derive(Debug, Clone, Copy)]
pub(super) struct Confirmation<'a> {
    list: &'a CommandLine,
    is_member: bool,
    is_needed_after_success: bool,
}

enum State {
    Waiting { next: Step, until: Instant },
    Running { step: Step, prober: Prober },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Step {
    Command,
    List,
}

#[derive(Debug)]
pub(super) enum Progress {
    Pending,
    /// It is tried again at the next call after a pause.
    Failed(String),
    Succeeded,
}

/// Where a procedure runs.
pub(super) struct Site<'a> {
    node: &'a Node<'a>,
    orders: &'a Orders,
    task: Task,
}

impl<'a> Procedure<'a> {
    /// `None` if there is nothing to do.
    pub(super) fn new(
        command: Option<&'a CommandLine>,
        confirmation: Option<Confirmation<'a>>,
        limit: Duration,
    ) -> Option<Self> {
        let next = command.map(|_| Step::Command).or(confirmation.map(|_| Step::List))?;
        let state = State::Waiting { next, until: Instant::now() };
        Some(Self { command, confirmation, limit, state, attempts: 0, failure: None, confirmations: 0 })
    }

    pub(super) fn due(&self) -> Instant {
        match &self.state {
            State::Waiting { until, .. } => *until,
            State::Running { prober, .. } => prober.due(),
        }
    }

    pub(super) fn poll(&mut self, woken: &Woken, site: &Site<'_>) -> io::Result<Progress> {
        if let State::Waiting { next, until } = self.state
            && until <= Instant::now()
        {
            self.state = State::Running { step: next, prober: self.prober(next, site)? };
        }
        let State::Running { step, prober } = &mut self.state else { return Ok(Progress::Pending) };
        let Some(has_succeeded) = prober.poll(woken)? else { return Ok(Progress::Pending) };
        let output = String::from_utf8_lossy(&prober.output()?).into_owned();
        let result = if has_succeeded { Ok(output) } else { Err(last_line(&output)) };
        Ok(match step {
            Step::Command => self.after_command(result),
            Step::List => self.after_list(result, site),
        })
    }

    fn after_command(&mut self, result: Result<String, String>) -> Progress {
        self.attempts += 1;
        self.failure = result.err();
        self.confirmations = 0;
        let needs_list =
            self.confirmation.is_some_and(|it| it.is_needed_after_success || self.failure.is_some());
        match self.failure.clone() {
            _ if needs_list => self.go_on_with(Step::List),
            Some(why) => self.retry(Step::Command, why),
            None => Progress::Succeeded,
        }
    }

    fn after_list(&mut self, result: Result<String, String>, site: &Site<'_>) -> Progress {
        let is_member = self.confirmation.expect("only a confirmation has a list").is_member;
        let peer = site.peer(self.confirmations).name;
        let disagreement = match result {
            Ok(list) if site.is_in(&list) == is_member => None,
            Ok(_) if is_member => Some(format!("{peer} does not list it")),
            Ok(_) => Some(format!("{peer} still lists it")),
            Err(why) => Some(format!("{peer} did not list the members: {why}")),
        };
        match (disagreement, self.failure.clone()) {
            (Some(_), Some(failure)) => self.retry(Step::Command, failure),
            (Some(why), None) => self.retry(Step::List, why),
            (None, _) if site.peers().len() <= self.confirmations + 1 => Progress::Succeeded,
            (None, _) => {
                self.confirmations += 1;
                self.go_on_with(Step::List)
            }
        }
    }

    fn go_on_with(&mut self, next: Step) -> Progress {
        self.state = State::Waiting { next, until: Instant::now() };
        Progress::Pending
    }

    fn retry(&mut self, next: Step, why: String) -> Progress {
        self.state = State::Waiting { next, until: Instant::now() + RETRY_INTERVAL };
        Progress::Failed(why)
    }

    /// Each attempt has another peer, because one may be down or cut off.
    fn prober(&self, step: Step, site: &Site<'_>) -> io::Result<Prober> {
        let (line, peer, log) = match step {
            Step::Command => (self.command, self.attempts, format!("{}.log", site.task)),
            Step::List => {
                (self.confirmation.map(|it| it.list), self.confirmations, "members.list.log".to_owned())
            }
        };
        let node = site.node;
        let template = node.template_with(&site.members()).with_peer(site.peer(peer).name);
        let command = node.launcher.command_with(line.expect("every step has a command"), &template);
        let directory = node.records.join(LOGS);
        std::fs::create_dir_all(&directory)?;
        let shell = Shell::new(node.as_user(command), &directory.join(log));
        Ok(Prober::new(Box::new(shell), None, Pace::steady(RETRY_INTERVAL, self.limit)))
    }
}

impl<'a> Confirmation<'a> {
    /// Before its server starts, a node may rightly be missing from the lists.
    pub(super) const fn after_failed_join(list: &'a CommandLine) -> Self {
        Self { list, is_member: true, is_needed_after_success: false }
    }

    pub(super) const fn of_join(list: &'a CommandLine) -> Self {
        Self { list, is_member: true, is_needed_after_success: true }
    }

    pub(super) const fn of_leave(list: &'a CommandLine) -> Self {
        Self { list, is_member: false, is_needed_after_success: true }
    }
}

impl<'a> Site<'a> {
    pub(super) const fn of(node: &'a Node<'a>, orders: &'a Orders, task: Task) -> Self {
        Self { node, orders, task }
    }

    fn members(&self) -> Vec<Member> {
        self.orders.members(&self.node.package.manifest, self.node.config)
    }

    fn peers(&self) -> Vec<Member> {
        self.members().into_iter().filter(|member| member.host != self.node.id).collect()
    }

    /// The peer whose turn it is. A single node is its own.
    fn peer(&self, turn: usize) -> Member {
        let peers = self.peers();
        let own = Member { host: self.node.id, name: self.node.id };
        turn.checked_rem(peers.len()).map_or(own, |index| peers[index])
    }

    fn is_in(&self, list: &str) -> bool {
        ["{name}", "{ip}"].iter().any(|placeholder| has_word(list, &self.node.template.fill(placeholder)))
    }
}

/// Whether `text` has this name or address, and not only a longer one.
fn has_word(text: &str, word: &str) -> bool {
    text.split(|char: char| !char.is_alphanumeric() && char != '.')
        .any(|found| found.trim_end_matches('.') == word)
}

fn last_line(output: &str) -> String {
    let mut lines =
        output.lines().rev().map(|line| histories::plain(&shortened(Printed::new(line).visible().trim())));
    lines
        .find(|line| !line.is_empty())
        .unwrap_or_else(|| "its command failed or timed out without output".to_owned())
}

#[cfg(test)]
mod tests {
    use super::has_word;

    #[test]
    fn a_member_is_not_taken_for_one_with_a_longer_name_or_address() {
        let list = "8e9, started, n12, http://10.0.0.12:2380\nserver.4=10.0.0.4:2888";
        assert_eq!(["n12", "10.0.0.12", "10.0.0.4"].map(|word| has_word(list, word)), [true; 3]);
        assert_eq!(["n1", "10.0.0.1", "n4"].map(|word| has_word(list, word)), [false; 3]);
    }
}
