//! What was assumed because neither the history nor the caller said it. Each sentence names the option that settles it.

use std::fmt;

use serde_json::Value;

use crate::model::ModelName;
use crate::op::Key;
use crate::values::one_line;

/// This many initial values are listed.
const NAMED_MAX: usize = 5;

/// An assumption on which a verdict rests.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Assumption {
    /// This many operations have no invocation, and count as called right after the previous one of their process.
    NoInvocations(usize),
    /// Events have no process, so each operation is that of a client of its own.
    NoProcesses,
    /// The `:index` does not always grow, or `:time` is sometimes missing; the order of the lines counts.
    LineOrder,
    /// Events of the same time are concurrent, because the file looks like one that this crate wrote.
    ConcurrentTies,
    /// This many answers differ from their calls, and are the values that were written.
    AnswersAreValues(usize),
    /// Reads returned the answers of writes, which are taken for something other than the values written.
    AnswersAreReplies,
    /// The answers of additions without an amount are their amounts.
    AnswersAreAmounts,
    /// The answers of additions without an amount are the new counts, although reads are higher than that allows.
    AnswersAreCounts,
    /// Jepsen's test `causal`, in which 0 is the value of a register that nobody has written.
    ZeroIsEmpty,
    /// Writes insert, because reads return lists of them.
    WritesInsert,
    /// The registers started with these values.
    Starts(Vec<(Key, Value)>),
    /// This many values that no transaction wrote were there at the start, such as this one.
    Unwritten { count: usize, key: String, value: String },
    /// The history has only reads, so the model is a guess.
    Model(ModelName),
    /// The queue keeps no order, and would be invalid if it had to.
    UnorderedQueue,
    /// This many conditional operations were recorded as `ok`, with an answer that says that they were refused.
    FalseIsRefusal(usize),
    /// This many writes were recorded as `ok` with the answer false, and may or may not have taken effect.
    FalseIsUnknown(usize),
    /// Values are pairs of a version and a value, as in Jepsen's etcd test.
    VersionedRegisters,
    /// The arguments of a lock are the ids of requests, and do not name holders.
    RequestIds,
    /// A holder acquired the lock twice, which only a reentrant one allows.
    ReentrantLock,
    /// A counter has reads that are marked as final, so it only has to converge.
    FinalCount,
}

impl fmt::Display for Assumption {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoInvocations(count) => write!(
                f,
                "the invocation is missing for {count} of the operations; each counts as called right after the previous one of its process"
            ),
            Self::NoProcesses => f.write_str(
                "events have no process: each completion belongs to the first open invocation like it, and no two operations share a client",
            ),
            Self::LineOrder => f.write_str("some events have an index or a time that is missing or out of order; the order of the lines counts"),
            Self::ConcurrentTies => f.write_str(
                "events of the same time are taken as concurrent, as in the journal that this file seems to come from; with --ties ordered the order of the lines counts",
            ),
            Self::AnswersAreValues(count) => write!(
                f,
                "the answer differs from the call for {count} of the operations, and is taken for the value that was written; --answers replies keeps the calls"
            ),
            Self::AnswersAreReplies => f.write_str(
                "some answers of writes were read later, but are not taken for the values that were written; --answers values does that",
            ),
            Self::AnswersAreAmounts => {
                f.write_str("the answers of additions are taken for their amounts; with --answers replies each adds 1")
            }
            Self::AnswersAreCounts => f.write_str(
                "each addition without an amount is taken to add 1; with --answers values its answer is the amount",
            ),
            Self::ZeroIsEmpty => f.write_str("as in Jepsen's test causal, a read of 0 counts as a read of an empty register"),
            Self::WritesInsert => f.write_str(
                "reads return lists of the values written, so each write is taken to add to a set; --model register settles it",
            ),
            Self::Starts(starts) => write!(
                f,
                "the registers are assumed to start {}, because that was read before anything was written; --initial settles it",
                held(starts)
            ),
            Self::Unwritten { count, key, value } => write!(
                f,
                "{count} {} that nobody wrote, such as {}{}, must have been there at the start; if the store was empty, as --initial null says, the history is invalid",
                if *count == 1 { "value" } else { "values" },
                one_line(value),
                if key.is_empty() { String::new() } else { format!(" of {}", one_line(key)) }
            ),
            Self::Model(model) => write!(
                f,
                "the history has only reads, which do not show what the objects are: {model} is a guess; --model settles it"
            ),
            Self::FalseIsRefusal(count) => write!(
                f,
                "{count} of the operations were answered with false, and count as refused; with --answers replies they took effect"
            ),
            Self::FalseIsUnknown(count) => write!(
                f,
                "{count} of the writes were answered with false, so their outcome counts as unknown; with --answers replies they took effect"
            ),
            Self::VersionedRegisters => {
                f.write_str("as in Jepsen's etcd test, each value of a register is read as [version value]")
            }
            Self::RequestIds => f.write_str(
                "no two operations on the lock have the same argument, so these are taken for the ids of requests; the holder is the client that the answers name, or else the thread",
            ),
            Self::ReentrantLock => f.write_str(
                "a holder acquired the lock twice, so it is taken to be reentrant, and fences are not checked; --model lock or fenced-lock settles it",
            ),
            Self::FinalCount => f.write_str(
                "as in Maelstrom's tests of counters, only the reads that are marked with :final? are judged; --consistency linearizable judges all",
            ),
            Self::UnorderedQueue => {
                f.write_str("the queue is not first in, first out; if it promises that, use --model fifo-queue")
            }
        }
    }
}

fn held(starts: &[(Key, Value)]) -> String {
    let shown = |value: &Value| one_line(&value.to_string());
    match starts {
        [(_, first), others @ ..] if others.iter().all(|(_, start)| start == first) => {
            format!("as {}", shown(first))
        }
        _ => {
            let name = |(key, start): &(Key, Value)| format!("{} as {}", one_line(&key.0), shown(start));
            let named: Vec<String> = starts.iter().take(NAMED_MAX).map(name).collect();
            let more = if NAMED_MAX < starts.len() { ", .." } else { "" };
            format!("with different values ({}{more})", named.join(", "))
        }
    }
}
