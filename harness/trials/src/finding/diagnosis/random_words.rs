//! Finds the words of an exit or an alarm that differ in each run.
//!
//! If three runs end with `cannot open journal.TwjkeX`, `cannot open journal.bQzpLa` and `cannot open
//! journal.x7Kd2m`, the symptom becomes `cannot open journal <random>`. Otherwise no later run would have it.

use std::collections::BTreeSet;
use std::io;

use histories::AnomalyKind;
use record::aggregate::identity::{Identity, RANDOM_WORD, split_place, with_place};

use super::Investigation;
use crate::finding::sample::Sample;
use crate::finding::statistics::{Attempts, Ending};

/// The search ends after 12 attempts, or after 3 if none has had the kind of failure.
const ATTEMPTS_MAX: usize = 12;
const ATTEMPTS_WITHOUT_KIND_MAX: usize = 3;

/// Two messages that differ in a word may be of two bugs, so it takes three.
const MESSAGES_MIN: usize = 3;
const RANDOM_WORDS_MAX: usize = 2;

impl Investigation<'_> {
    pub(super) fn find_random_words(&mut self) -> io::Result<()> {
        let is_message = [AnomalyKind::Alarm, AnomalyKind::Departed].map(AnomalyKind::name);
        if !is_message.contains(&self.symptom.signature.failure())
            || !self.template.test.execution().has_processes()
        {
            return Ok(());
        }
        let mut sample = Sample::of(&self.template, &mut self.experiments);
        let mut pattern = None;
        for number in 1..=ATTEMPTS_MAX {
            if matches!(sample.next_ending()?, None | Some(Ending::Failed)) {
                break;
            }
            let seen = &sample.seen.symptoms;
            pattern = pattern_of(&self.symptom, seen);
            let has_kind = seen.iter().any(|other| other.signature == self.symptom.signature);
            if pattern.is_some() || (!has_kind && number >= ATTEMPTS_WITHOUT_KIND_MAX) {
                break;
            }
        }
        drop(sample);
        if let Some(pattern) = pattern {
            self.experiments.symptom = Some(pattern.clone());
            self.symptom = pattern;
        }
        Ok(())
    }
}

/// A pattern for `original` and enough of the `others`, in which the words that only one of them has are random.
fn pattern_of(original: &Identity, others: &BTreeSet<Identity>) -> Option<Identity> {
    let of_kind = others.iter().filter(|other| other.signature == original.signature && *other != original);
    let place = place_of(original);
    let messages =
        Vec::from_iter([original].into_iter().chain(of_kind.filter(|other| place_of(other) == place)));
    for message in &messages {
        let words = Vec::from_iter(words_of(message).map(|word| {
            let count =
                messages.iter().filter(|other| words_of(other).any(|other_word| other_word == word)).count();
            if count == 1 { RANDOM_WORD } else { word }
        }));
        let random_words = words.iter().filter(|word| **word == RANDOM_WORD).count();
        let pattern = Identity {
            signature: original.signature.clone(),
            detail: Some(with_place(words.join(" "), place)),
        };
        let matching = messages.iter().filter(|other| pattern.matches(other)).count();
        let is_specific = random_words <= RANDOM_WORDS_MAX && words.len() > 2 * random_words;
        if is_specific && matching >= MESSAGES_MIN && pattern.matches(original) {
            return Some(pattern);
        }
    }
    None
}

fn words_of(identity: &Identity) -> impl Iterator<Item = &str> {
    identity.detail.iter().flat_map(|detail| split_place(detail).0.split(' '))
}

fn place_of(identity: &Identity) -> Option<&str> {
    split_place(identity.detail.as_ref()?).1
}

#[cfg(test)]
mod tests {
    use record::aggregate::signature::Signature;

    use super::*;

    fn exit(message: &str) -> Identity {
        Identity { signature: Signature::new("kv", "departed"), detail: Some(message.to_owned()) }
    }

    fn check(original: &str, others: &[&str], expected: Option<&str>) {
        let others = others.iter().copied().map(exit).collect();
        assert_eq!(pattern_of(&exit(original), &others), expected.map(exit), "{original}");
    }

    #[test]
    fn a_word_is_random_if_three_messages_differ_only_in_it() {
        let pattern = Some("cannot open journal <random> again");
        let [first, second, third] =
            ["TwjkeX ", "bQzpLa ", ""].map(|name| format!("cannot open journal {name}again"));
        check(&first, &[&second, &third], pattern);
        check(&third, &[&first, &second, "the disk is full"], pattern);
        check(&first, &[&second], None);
        check("out of memory", &[&first, &second, &third], None);
        check("deadlock", &["overflow", "timeout"], None);
        check("the map is nil, at: get", &["the map is nil, at: put", "the map is nil, at: sync"], None);
    }
}
