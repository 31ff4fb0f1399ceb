//! Checks the logs of a replicated log: the values that each node was proposed and committed.
//!
//! The format is that of the Paxos exercise YASP, with one file for each node: a line `generate
//! Instance[DATA] in seq N at TIME` for each proposal, and `commit Instance[DATA] in seq N at TIME`. The
//! rules:
//!
//! 1. A node commits one value in a position, and only once.
//! 2. Every committed value was proposed in that position to some node. A node that committed nothing breaks
//!    this rule, too.
//! 3. Any two nodes committed the same values up to the last position that both of them reached. A missing
//!    position is a difference.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

mod line;

pub use line::{Instance, Kind, LineError};

/// Maximum number of problems that are reported for each rule.
const FINDINGS_MAX: usize = 5;

/// The log of one node.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct InstanceLog {
    generated: BTreeSet<(u64, String)>,
    /// The first value committed in each position.
    committed: BTreeMap<u64, String>,
    /// The positions with more than one commit.
    again: BTreeSet<u64>,
}

/// Whether logs obey the rules.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Agreement {
    /// The number of positions in which each node committed a value.
    pub commits: Vec<usize>,
    /// Violations of the first two rules.
    pub validity: Vec<String>,
    /// Violations of the third rule.
    pub safety: Vec<String>,
}

impl InstanceLog {
    /// Parses a log. An incomplete last line is ignored, because a killed node may leave one.
    ///
    /// # Errors
    /// If a line has another format.
    pub fn parse(text: impl AsRef<[u8]>) -> Result<Self, LineError> {
        let mut log = Self::default();
        let lines = text.as_ref().split_inclusive(|&byte| byte == b'\n');
        for (number, line) in (1..).zip(lines) {
            let Some(line) = line.strip_suffix(b"\n") else {
                break;
            };
            let line = line.strip_suffix(b"\r").unwrap_or(line);
            log.note(Instance::parse(line, number)?);
        }
        Ok(log)
    }

    fn note(&mut self, instance: Instance) {
        let Instance { kind, data, seq, .. } = instance;
        match kind {
            Kind::Generate => {
                self.generated.insert((seq, data));
            }
            Kind::Commit => match self.committed.entry(seq) {
                Entry::Occupied(_) => {
                    self.again.insert(seq);
                }
                Entry::Vacant(vacant) => {
                    vacant.insert(data);
                }
            },
        }
    }

    fn last(&self) -> Option<u64> {
        self.committed.keys().next_back().copied()
    }
}

impl Agreement {
    /// Checks the logs of all nodes.
    #[must_use]
    pub fn of(logs: &[InstanceLog]) -> Self {
        Self {
            commits: logs.iter().map(|log| log.committed.len()).collect(),
            validity: validity(logs),
            safety: safety(logs),
        }
    }

    /// Whether all rules hold.
    #[must_use]
    pub fn holds(&self) -> bool {
        self.validity.is_empty() && self.safety.is_empty()
    }
}

fn validity(logs: &[InstanceLog]) -> Vec<String> {
    let generated: BTreeSet<&(u64, String)> = logs.iter().flat_map(|log| &log.generated).collect();
    let mut found = Vec::new();
    if logs.is_empty() {
        found.push("there is no log".to_owned());
    }
    for (node, log) in logs.iter().enumerate() {
        if log.committed.is_empty() {
            found.push(format!("node {node} committed nothing"));
        }
        found.extend(log.again.iter().map(|seq| format!("node {node} committed seq {seq} more than once")));
        let foreign =
            log.committed.iter().filter(|(seq, data)| !generated.contains(&(**seq, (*data).clone())));
        found.extend(foreign.map(|(seq, data)| {
            format!("node {node} committed {} in seq {seq}, which was not proposed there", Abbreviated(data))
        }));
    }
    found.truncate(FINDINGS_MAX);
    found
}

fn safety(logs: &[InstanceLog]) -> Vec<String> {
    let mut found = Vec::new();
    for (one, first) in logs.iter().enumerate() {
        for (other, second) in logs.iter().enumerate().skip(one + 1) {
            found.extend(difference(first, second).map(|seq| {
                let shown = |log: &InstanceLog| {
                    log.committed
                        .get(&seq)
                        .map_or_else(|| "nothing".to_owned(), |data| Abbreviated(data).to_string())
                };
                format!(
                    "in seq {seq} node {one} committed {}, and node {other} {}",
                    shown(first),
                    shown(second)
                )
            }));
        }
    }
    found.truncate(FINDINGS_MAX);
    found
}

/// The first position with different values, up to the last one that both logs reached.
fn difference(one: &InstanceLog, other: &InstanceLog) -> Option<u64> {
    let end = one.last()?.min(other.last()?);
    let differs = |a: &InstanceLog, b: &InstanceLog| {
        a.committed.range(..=end).find(|(seq, data)| b.committed.get(seq) != Some(data)).map(|(seq, _)| *seq)
    };
    [differs(one, other), differs(other, one)].into_iter().flatten().min()
}

/// The same output as the checker of the course.
impl fmt::Display for Agreement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "----------begin to check------------")?;
        for (node, commits) in self.commits.iter().enumerate() {
            writeln!(f, "node {node} commits {commits} times")?;
        }
        let sections = [
            ("---------- check validity ------------", &self.validity),
            ("---------- check safety --------------", &self.safety),
        ];
        for (head, found) in sections {
            writeln!(f, "{head}")?;
            writeln!(f, "{}", if found.is_empty() { "pass" } else { "not pass" })?;
            for sentence in found {
                writeln!(f, "  {sentence}")?;
            }
        }
        writeln!(f, "---------- end -----------------------")
    }
}

/// Shows only the beginning of long data.
struct Abbreviated<'a>(&'a str);

impl fmt::Display for Abbreviated<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const CHARS_MAX: usize = 40;
        let begin: String = self.0.chars().take(CHARS_MAX).collect();
        let dots = if begin.len() < self.0.len() { ".." } else { "" };
        write!(f, "[{begin}{dots}]")
    }
}

#[cfg(test)]
mod tests {
    use super::{Agreement, InstanceLog};

    /// A log from lines like `g1a` (a was generated in seq 1) and `c1a`.
    fn log(lines: &[&str]) -> InstanceLog {
        let line = |short: &&str| {
            let word = if short.starts_with('g') { "generate" } else { "commit" };
            format!("{word} Instance[{}] in seq {} at 17\n", &short[2..], &short[1..2])
        };
        InstanceLog::parse(lines.iter().map(line).collect::<String>()).unwrap()
    }

    fn check(logs: &[&[&str]], validity: &[&str], safety: &[&str]) {
        let logs: Vec<InstanceLog> = logs.iter().map(|lines| log(lines)).collect();
        let agreement = Agreement::of(&logs);
        assert_eq!(agreement.validity, validity);
        assert_eq!(agreement.safety, safety);
        assert_eq!(agreement.holds(), validity.is_empty() && safety.is_empty());
    }

    #[test]
    fn equal_logs_and_beginnings_of_each_other_agree() {
        check(&[&["g1a", "g2b", "c1a", "c2b"], &["c1a"]], &[], &[]);
    }

    #[test]
    fn a_proposal_that_was_replaced_breaks_no_rule() {
        check(&[&["g1a", "g1b", "c1b"], &["c1b"]], &[], &[]);
    }

    #[test]
    fn the_last_position_is_also_compared() {
        check(
            &[&["g1a", "g2b", "g2x", "c1a", "c2b"], &["c1a", "c2x"]],
            &[],
            &["in seq 2 node 0 committed [b], and node 1 [x]"],
        );
    }

    #[test]
    fn a_missing_position_is_a_difference() {
        check(
            &[&["g1a", "g2b", "c1a", "c2b"], &["c2b"]],
            &[],
            &["in seq 1 node 0 committed [a], and node 1 nothing"],
        );
    }

    #[test]
    fn a_value_that_was_never_proposed_must_not_be_committed() {
        check(
            &[&["g1a", "c1z"], &["c1z"]],
            &[
                "node 0 committed [z] in seq 1, which was not proposed there",
                "node 1 committed [z] in seq 1, which was not proposed there",
            ],
            &[],
        );
        // A proposal for another position does not count.
        check(&[&["g2a", "c1a"]], &["node 0 committed [a] in seq 1, which was not proposed there"], &[]);
    }

    #[test]
    fn a_position_is_committed_once_by_a_node() {
        check(&[&["g1a", "c1a", "c1a"]], &["node 0 committed seq 1 more than once"], &[]);
    }

    #[test]
    fn empty_logs_do_not_agree() {
        check(&[], &["there is no log"], &[]);
        check(&[&["g1a", "c1a"], &["g1a"]], &["node 1 committed nothing"], &[]);
    }

    #[test]
    fn an_incomplete_last_line_is_ignored_and_any_other_one_refused() {
        let text = "commit Instance[a] in seq 1 at 5\ncommit Inst";
        assert_eq!(InstanceLog::parse(text), Ok(log(&["c1a"])));
        let error = InstanceLog::parse("commit Instance[a] in seq 1 at noon\n").unwrap_err();
        assert_eq!(error.to_string(), "line 1 is neither a generate line nor a commit line");
    }

    #[test]
    fn a_line_that_is_not_text_is_refused_with_its_number_and_windows_line_ends_are_accepted() {
        let text = b"commit Instance[a] in seq 1 at 5\ncommit Instance[\xff] in seq 2 at 6\n";
        assert_eq!(InstanceLog::parse(text).map_err(|error| error.line), Err(2));
        let text = "generate Instance[a] in seq 1 at 5\r\ncommit Instance[a] in seq 1 at 5\r\n";
        assert_eq!(InstanceLog::parse(text), Ok(log(&["g1a", "c1a"])));
    }

    #[test]
    fn the_table_is_the_same_as_in_the_course() {
        let shown = Agreement::of(&[log(&["g1a", "c1a"]), log(&["c1a"])]).to_string();
        let expected = "\
----------begin to check------------
node 0 commits 1 times
node 1 commits 1 times
---------- check validity ------------
pass
---------- check safety --------------
pass
---------- end -----------------------
";
        assert_eq!(shown, expected);
    }
}
