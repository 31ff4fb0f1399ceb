//! Tells the few messages that matter from heartbeats and other routine.

use std::collections::BTreeMap;

use record::Message;
use record::fault::CLIENTS;
use replication::NodeId;
use serde::Serialize;

use crate::clues::USUAL_DELAY_NS_MAX;
use crate::run::Run;

/// A kind of message is new on a link if there has been none for this long.
const NEW_AFTER_NS: i64 = 1_000_000_000;

/// A word that differs between so many of the consecutive messages of a series is a counter or a time, and does not count.
const COUNTER_SHARE_MIN: f64 = 0.8;
const COUNTER_PAIRS_MIN: usize = 4;

/// The most important comes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Importance {
    /// It carries the value that is followed, or belongs to an operation of the proof.
    Marked,
    /// Between nodes: the first of its kind for a while, or the first that is lost, late or in time again.
    New,
    Changed,
    /// It says the same as the previous one of its series.
    Repeated,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Fate {
    InTime,
    Late,
    Lost,
}

impl Run {
    /// That of each message.
    pub(crate) fn importance_of_messages(&self) -> Vec<Importance> {
        let mut importance = importance_of(&self.messages);
        for line in &self.clues().marked {
            importance.get_mut(*line).into_iter().for_each(|importance| *importance = Importance::Marked);
        }
        importance
    }
}

fn importance_of(messages: &[Message]) -> Vec<Importance> {
    let mut series: BTreeMap<(NodeId, NodeId, &str), Vec<usize>> = BTreeMap::new();
    for (position, message) in messages.iter().enumerate() {
        series.entry((message.from, message.to, &message.kind)).or_default().push(position);
    }
    let recorded_since = messages.first().map_or(0, |first| first.t);
    let mut importance = vec![Importance::Changed; messages.len()];
    for positions in series.values() {
        let counters = counters(&Vec::from_iter(positions.iter().map(|position| &messages[*position])));
        let mut previous: Option<&Message> = None;
        for &position in positions {
            let message = &messages[position];
            let has_other_fate = fate(message) != previous.map_or(Fate::InTime, fate);
            // What was sent before the first recorded message is not known.
            let silence_ns = message
                .t
                .saturating_sub(previous.map_or(recorded_since.saturating_sub(NEW_AFTER_NS / 2), |it| it.t));
            let is_between_nodes = [message.from, message.to].iter().all(|host| host.as_str() != CLIENTS);
            if is_between_nodes
                && !message.is_of_connection()
                && (has_other_fate || NEW_AFTER_NS < silence_ns)
            {
                importance[position] = Importance::New;
            } else if !has_other_fate
                && previous.is_some_and(|previous| says_the_same(previous, message, &counters))
            {
                importance[position] = Importance::Repeated;
            }
            previous = Some(message);
        }
    }
    importance
}

fn fate(message: &Message) -> Fate {
    match message.arrives {
        None => Fate::Lost,
        Some(at) if USUAL_DELAY_NS_MAX < at.saturating_sub(message.t) => Fate::Late,
        Some(_) => Fate::InTime,
    }
}

fn words(message: &Message) -> Vec<&str> {
    message.body.as_deref().unwrap_or_default().split([' ', ',']).collect()
}

/// The positions of the words that are counters in a `series` of messages.
fn counters(series: &[&Message]) -> Vec<usize> {
    let mut pairs = 0;
    let mut changes: BTreeMap<usize, usize> = BTreeMap::new();
    for pair in series.windows(2) {
        let [one, next] = [words(pair[0]), words(pair[1])];
        if one.len() == next.len() {
            pairs += 1;
            for position in (0..one.len()).filter(|at| one[*at] != next[*at] && has_number(one[*at])) {
                *changes.entry(position).or_default() += 1;
            }
        }
    }
    changes
        .retain(|_, count| COUNTER_PAIRS_MIN <= pairs && COUNTER_SHARE_MIN * pairs as f64 <= *count as f64);
    changes.into_keys().collect()
}

/// Whether the value of a field such as `beat=12` is a number.
fn has_number(word: &str) -> bool {
    let value = word.rsplit(['=', ':']).next().unwrap_or_default();
    value.trim_end_matches(['}', ']']).parse::<f64>().is_ok()
}

fn says_the_same(one: &Message, other: &Message, counters: &[usize]) -> bool {
    let [one, other] = [words(one), words(other)];
    one.len() == other.len() && (0..one.len()).all(|at| one[at] == other[at] || counters.contains(&at))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn heartbeats_are_folded_until_their_term_or_their_fate_changes() {
        let heartbeat = |(beat, (term, is_lost)): (i64, (u64, bool))| Message {
            t: beat * 100_000_000,
            from: NodeId::replica(1),
            to: NodeId::replica(2),
            kind: "Heartbeat".into(),
            bytes: None,
            body: Some(format!("term={term} beat={beat}")),
            arrives: (!is_lost).then_some(beat * 100_000_000),
        };
        let series = [(1, false), (1, false), (1, false), (2, false), (2, false), (2, true), (2, true)];
        let messages = Vec::from_iter((0..).zip(series).map(heartbeat));
        let [changed, repeated, new] = [Importance::Changed, Importance::Repeated, Importance::New];
        assert_eq!(importance_of(&messages), [changed, repeated, repeated, changed, repeated, new, repeated]);
    }
}
