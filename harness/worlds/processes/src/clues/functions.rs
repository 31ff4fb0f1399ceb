//! Chooses the likely handler of a message, among the hundreds of functions that a node may enter after its arrival.
//!
//! A handler is often named after its message. Otherwise it runs early, and is large because it distinguishes many cases. The code that stores and applies entries runs later, the
//! code that decodes and logs is known by its names, and the main loop runs after the messages of clients and nodes alike.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use record::Moment;
use record::clues::{DecisiveCall, Frame, HandledMessage};
use record::fault::CLIENTS;
use record::message::{is_reply, is_unnamed};
use traffic::Decoded;

use super::calls::send_of;
use super::{Entered, Focus, Observer};

const LISTED_MAX: usize = 4;

/// A smaller function does not make the functions after it count as later.
const SUBSTANTIAL_BYTES_MIN: u64 = 400;

/// If a node enters fewer of its own functions, a library handles the message.
const OWN_FUNCTIONS_MIN: usize = 3;

/// A function is part of the main loop if it follows this share of the messages, and these are of clients and of nodes.
const MAIN_LOOP_SHARE_MIN: f64 = 0.75;

/// A function with one of these in its name, in any case, is unlikely to decide anything.
const SUPPORT_CODE: [&str; 17] = [
    "codec",
    "decode",
    "encode",
    "marshal",
    "serializ",
    "msgpack",
    "json",
    "metric",
    "logger",
    "logging",
    "dlog",
    "printf",
    "debug",
    "trace",
    "intercept",
    "middleware",
    "::fmt",
];

/// A function with one of these as the last word of its name passes any request on.
const CALL_HELPERS: [&str; 6] = ["call", "rpc", "send", "write", "flush", "invoke"];

/// The nodes are watched from so long before an arrival, and a wait is watched for at most so long.
const MARGIN_NS: i64 = 1_000_000;
const WATCHED_NS_MAX: i64 = 300_000_000;

/// Adds the functions to the messages of `calls`. If some of those arrived while the nodes were not watched, the run is repeated.
pub(super) fn add(
    calls: &mut [DecisiveCall],
    sent: &[Decoded],
    Observer { observed, observe_again }: Observer<'_>,
) {
    let messages = calls.iter().flat_map(|call| &call.messages);
    let requests = messages.clone().filter_map(|message| request_of(message, sent));
    let periods =
        messages.map(period_of).chain(requests.map(|it| it.sent.minus(2 * MARGIN_NS)..it.sent.plus(1)));
    let missed = Vec::from_iter(periods.filter(|period| !is_watched(period, &observed.focus)));
    // A program that has shown no function so far has no symbols.
    let has_symbols = !observed.entered.is_empty()
        || observed.calls.iter().any(|call| !call.stack.is_empty())
        || observed.focus.periods.is_empty();
    let again = if has_symbols && !missed.is_empty() {
        observe_again(Focus { periods: missed, ..Focus::default() })
    } else {
        None
    };
    let entered =
        Vec::from_iter(observed.entered.iter().chain(again.iter().flat_map(|again| &again.entered)));
    let main_loop = main_loop(calls, &entered);
    for message in calls.iter_mut().flat_map(|call| &mut call.messages) {
        let mut handling = entered_after(message, &entered);
        if handling.iter().any(|entered| !main_loop.contains(&entered.frame.function)) {
            handling.retain(|entered| !main_loop.contains(&entered.frame.function));
        }
        message.entered = likeliest_handlers(handling, &message.kind);
        let send = request_of(message, sent)
            .and_then(|request| again.iter().chain([observed]).find_map(|it| send_of(request, it)));
        message.caller = send.map(|send| callers(&send.stack)).unwrap_or_default();
    }
}

/// The request that `reply` answers. `None` if it is no reply, or if several requests were open on its connection.
fn request_of<'a>(reply: &HandledMessage, sent: &'a [Decoded]) -> Option<&'a Decoded> {
    if !is_reply(&reply.kind) {
        return None;
    }
    let is_it = |it: &Decoded| (it.from, it.to, it.arrived) == (reply.from, reply.to, Some(reply.arrived));
    let position = sent.iter().position(is_it)?;
    let is_on_channel = |it: &&Decoded| it.channel == sent[position].channel && !it.bytes.is_empty();
    let mut earlier = sent[..position].iter().rev().filter(is_on_channel);
    let request = earlier.next().filter(|request| request.from == reply.to)?;
    earlier.next().is_none_or(|before| before.from == reply.from).then_some(request)
}

/// The part of the `stack` of a request above the functions that only make the call.
fn callers(stack: &[Frame]) -> Vec<Frame> {
    stack.iter().skip_while(|frame| is_call_helper(frame)).take(LISTED_MAX).cloned().collect()
}

fn is_call_helper(frame: &Frame) -> bool {
    CALL_HELPERS.contains(&last_word(&frame.function).as_str())
}

/// The largest of the functions, each once.
pub(super) fn largest(entered: Vec<&Entered>) -> Vec<Frame> {
    let mut entered = without_support_code(entered);
    entered.sort_by_key(|entered| (Reverse(entered.size), &entered.frame.function));
    entered.dedup_by_key(|entered| &entered.frame.function);
    entered.into_iter().take(LISTED_MAX).map(|entered| entered.frame.clone()).collect()
}

/// Each function once, in the order of their first entries.
fn entered_after<'a>(message: &HandledMessage, entered: &[&'a Entered]) -> Vec<&'a Entered> {
    let times = message.arrived..=message.handled;
    let mut handling =
        Vec::from_iter(entered.iter().copied().filter(|it| it.node == message.to && times.contains(&it.at)));
    handling.sort_by_key(|entered| entered.at);
    let mut names = BTreeSet::new();
    handling.retain(|entered| names.insert(&entered.frame.function));
    handling
}

fn main_loop<'a>(calls: &[DecisiveCall], entered: &[&'a Entered]) -> BTreeSet<&'a String> {
    let messages = Vec::from_iter(calls.iter().flat_map(|call| &call.messages));
    let mut followed: BTreeMap<&String, Vec<&HandledMessage>> = BTreeMap::new();
    for message in &messages {
        for Entered { frame, .. } in entered_after(message, entered) {
            followed.entry(&frame.function).or_default().push(message);
        }
    }
    followed.retain(|_, followed| {
        let of_clients = followed.iter().filter(|message| message.from.as_str() == CLIENTS).count();
        (1..followed.len()).contains(&of_clients)
            && MAIN_LOOP_SHARE_MIN * messages.len() as f64 <= followed.len() as f64
    });
    followed.into_keys().collect()
}

fn period_of(message: &HandledMessage) -> Range<Moment> {
    message.arrived.minus(MARGIN_NS)..message.handled.min(message.arrived.plus(WATCHED_NS_MAX)).plus(1)
}

fn is_watched(period: &Range<Moment>, focus: &Focus) -> bool {
    focus
        .periods
        .iter()
        .any(|watched| watched.start <= period.start.plus(MARGIN_NS) && period.end <= watched.end)
}

/// Also without the functions of libraries, if enough others remain.
fn without_support_code(mut entered: Vec<&Entered>) -> Vec<&Entered> {
    entered.retain(|entered| !is_support_code(&entered.frame.function));
    if OWN_FUNCTIONS_MIN <= entered.iter().filter(|entered| entered.is_own).count() {
        entered.retain(|entered| entered.is_own);
    }
    entered
}

/// The likeliest comes first.
fn likeliest_handlers(entered: Vec<&Entered>, kind: &str) -> Vec<Frame> {
    let mut position = 1;
    let mut scored = Vec::new();
    for Entered { frame, size, .. } in without_support_code(entered) {
        scored.push(((is_named_after(&frame.function, kind), size / position), frame));
        position += u64::from(SUBSTANTIAL_BYTES_MIN <= *size);
    }
    scored.sort_by_key(|(score, _)| Reverse(*score));
    scored.into_iter().take(LISTED_MAX).map(|(_, frame)| frame.clone()).collect()
}

/// Whether the last part of the name of `function` has the last word of `kind`, as `on_request_vote` has `RequestVote`.
fn is_named_after(function: &str, kind: &str) -> bool {
    let word = last_word(kind);
    !is_unnamed(kind) && !is_reply(kind) && !word.is_empty() && last_word(function).contains(&word)
}

/// In lower case, and without underscores.
fn last_word(name: &str) -> String {
    let mut words = name.rsplit(|char: char| !char.is_alphanumeric() && char != '_');
    words.next().unwrap_or_default().to_lowercase().replace('_', "")
}

fn is_support_code(function: &str) -> bool {
    let function = function.to_lowercase();
    SUPPORT_CODE.iter().any(|part| function.contains(part))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each function has its name and its size. One with a dot is of a dependency.
    fn check(kind: &str, functions: &[(&str, u64)], expected: &str) {
        let entered = Vec::from_iter(functions.iter().map(|&(function, size)| Entered {
            at: Moment(0),
            node: "n1".parse().expect("the name is valid"),
            frame: Frame { function: function.to_owned(), source: None },
            size,
            is_own: !function.contains('.'),
        }));
        assert_eq!(likeliest_handlers(entered.iter().collect(), kind)[0].function, expected);
    }

    #[test]
    fn the_handler_is_neither_the_decoder_nor_the_larger_code_that_applies_entries() {
        let functions =
            [("Decode", 5000), ("dispatch", 600), ("on_ack", 3000), ("commit", 900), ("apply", 4000)];
        check("port 7000", &functions, "on_ack");
    }

    #[test]
    fn a_function_with_the_name_of_the_message_is_its_handler() {
        check("Raft/RequestVote", &[("dispatch", 3000), ("on_request_vote", 500)], "on_request_vote");
    }

    #[test]
    fn a_library_is_named_only_if_the_program_itself_does_little() {
        check("port 7000", &[("raft.vote", 4000), ("notify", 500)], "raft.vote");
        check("port 7000", &[("http.serve", 4000), ("vote", 500), ("persist", 300), ("reply", 100)], "vote");
    }
}
