//! The messages that a failure needs, in the order of their times, with the faults between them.

use histories::plain;
use record::causality::{NeededMessages, Window};
use record::results::Results;
use record::{Message, Moment, counted};

/// The story has the last 12 messages, and the last 8 beginnings and ends of faults.
const MESSAGES_MAX: usize = 12;
const FAULT_STEPS_MAX: usize = 8;

/// A longer body is cut.
const BODY_CHARS_MAX: usize = 100;

/// The faults that were active at some time of the `window`, or at its beginning if its end is not known.
pub fn faults_in(window: Window, results: &Results) -> Vec<String> {
    if matches!(window, Window::AtStart { .. }) {
        return Vec::new();
    }
    let end = window.end().unwrap_or(window.begin());
    let active = results.injected().filter(|fault| fault.begin() <= end && window.begin() <= fault.end());
    active.map(|fault| format!("{} from {}", fault.label(), fault.begin())).collect()
}

/// One line for each step. There is none if no message is needed.
pub fn steps(needed: &NeededMessages, results: &Results) -> Vec<String> {
    let messages = &needed.messages[needed.messages.len().saturating_sub(MESSAGES_MAX)..];
    let Some(first) = messages.first().map(|message| Moment(message.t)) else { return Vec::new() };
    let last =
        messages.iter().map(|message| Moment(message.arrives.unwrap_or(message.t))).fold(first, Moment::max);
    let mut steps = Vec::new();
    for fault in results.injected().filter(|fault| fault.begin() <= last && first <= fault.end()) {
        steps.push((fault.begin(), format!("fault: {}", fault.label())));
        steps.extend((fault.end() <= last).then(|| (fault.end(), format!("ended: {}", fault.label()))));
    }
    steps.sort_by_key(|(at, _)| *at);
    steps.drain(..steps.len().saturating_sub(FAULT_STEPS_MAX));
    steps.extend(messages.iter().map(|message| (Moment(message.t), in_words(message))));
    steps.sort_by_key(|(at, _)| *at);
    steps.iter().map(|(at, step)| format!("{:>9}  {}", at.to_string(), plain(step))).collect()
}

/// How the messages were found, and what is missing.
pub fn method(needed: &NeededMessages) -> String {
    let until = needed.delayed_until;
    let mut text = if needed.messages.is_empty() {
        format!("No message between nodes was found whose delay until {until} removes the failure.")
    } else {
        format!(
            "The failure disappeared when one of these packets and the later ones on its link were delayed until {until}, but not when only the later ones were."
        )
    };
    if let Some(earlier @ 1..) = needed.messages.len().checked_sub(MESSAGES_MAX) {
        text += &format!(" causality.json has {}.", counted(earlier as u64, "earlier message"));
    }
    if 0 < needed.untried_links {
        text += &format!(" The time ran out before {}.", counted(needed.untried_links, "link"));
    }
    text
}

fn in_words(Message { from, to, kind, body, arrives, .. }: &Message) -> String {
    let mut text = format!("{from} -> {to}  {kind}");
    if let Some(body) = body {
        let shown = &body[..body.floor_char_boundary(BODY_CHARS_MAX)];
        text += &format!(" {shown}{}", if shown.len() < body.len() { ".." } else { "" });
    }
    text.extend(arrives.map(|arrives| format!(" (arrived at {})", Moment(arrives))));
    text
}
