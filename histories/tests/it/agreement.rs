//! Compares the checkers with the oracle, on many random histories.

use std::fs;
use std::path::Path;

use fastrand::Rng;
use histories::checker::executor::SingleThread;
use histories::format::{Format, ReadOptions, write};
use histories::promise::{Initial, Subject};
use histories::{Limits, ModelName, Promise, Recording, Verdict};
use serde_json::{Value, json};

#[cfg(feature = "archives")]
use crate::archives::{gzip, tar, zip};
use crate::cross_check::{Expected, judge, show};
use crate::generate::{Sort, random};
use crate::oracle;
use crate::tally::Tally;

/// Histories of each kind in the full suite; the environment variable `HISTORIES_FUZZ` sets another number.
const HISTORIES: u64 = 4_000;

/// The same for re-entrant locks, which take 30 ms each.
const REENTRANT_HISTORIES: u64 = 400;

/// Histories of each kind that are also written, and read in every way.
const WRITTEN_HISTORIES: u64 = 15;

#[cfg(feature = "archives")]
#[expect(clippy::unnecessary_wraps, reason = "there is none without the feature")]
fn archive(text: &str, seed: u64) -> Option<Vec<u8>> {
    let members = [("run/history.edn", text)];
    Some(match seed % 3 {
        0 => gzip(text.as_bytes()),
        1 => tar(&members),
        _ => zip(&members),
    })
}

#[cfg(not(feature = "archives"))]
const fn archive(_: &str, _: u64) -> Option<Vec<u8>> {
    None
}

/// `text` as a stream, and in `directory` as a file and as the archive that `seed` chooses.
fn read_in_every_way(text: &str, seed: u64, directory: &Path) -> Vec<Recording> {
    let mut recordings = vec![histories::read_from(text.as_bytes(), "stream", ReadOptions::default())];
    let archive = archive(text, seed).map(|bytes| ("archive", bytes));
    for (name, bytes) in [("plain", text.into())].into_iter().chain(archive) {
        let path = directory.join(name);
        fs::write(&path, bytes).expect("it can be written");
        recordings.push(histories::read(&path, ReadOptions::default(), &SingleThread));
    }
    recordings.into_iter().map(|read| read.unwrap_or_else(|error| panic!("{error}\n{text}"))).collect()
}

#[test]
fn the_reader_and_the_judge_agree_with_the_oracle_in_every_form() {
    let directory = tempfile::tempdir().expect("there is room for temporary files");
    let mut mistakes = Vec::new();
    for sort in Sort::ALL {
        let all = if sort == Sort::Semaphore { json!(oracle::PERMITS) } else { Value::Null };
        let initial = Some(Initial { all, ..Initial::default() });
        let promise =
            Promise { subject: Some(Subject::Objects(sort.model())), initial, ..Promise::default() };
        for seed in skipped::seeds(0..WRITTEN_HISTORIES) {
            let history = random(&mut Rng::with_seed(seed), sort);
            let is_linearizable = oracle::is_linearizable(&history, sort.model(), |_| true);
            let is_vacuous = history.operations().iter().all(|operation| operation.answer().is_none());
            for format in [Format::Jsonl, Format::Edn] {
                let mut text = Vec::new();
                write(&mut text, &history, format).expect("both formats hold every history");
                let text = String::from_utf8(text).expect("it is text");
                for recording in read_in_every_way(&text, seed, directory.path()) {
                    let verdict =
                        histories::judge(&recording, &promise, &Limits::default()).map(|it| it.verdict);
                    match (&verdict, is_linearizable) {
                        (Ok(Verdict::Valid), true) | (Ok(Verdict::Invalid(_)), false) => {}
                        (Ok(Verdict::Unknown(_)), true) if is_vacuous => {}
                        _ => mistakes.push(format!(
                            "{sort:?} seed {seed} in {:?}: {verdict:?}\n{text}",
                            recording.path
                        )),
                    }
                }
            }
        }
    }
    assert!(mistakes.is_empty(), "{}", mistakes.join("\n"));
}

fn agree(sort: Sort) {
    let usual = if sort.model() == ModelName::ReentrantLock { REENTRANT_HISTORIES } else { HISTORIES };
    let asked = std::env::var("HISTORIES_FUZZ").ok().and_then(|text| text.parse().ok());
    let mut tally = Tally::default();
    for seed in 0..asked.unwrap_or(skipped::by_size(usual / 80, usual)) {
        let history = random(&mut Rng::with_seed(seed), sort);
        match judge(&history, sort) {
            Ok(found) => tally.add(&history, &found),
            Err(wrong) => panic!("{sort:?} seed {seed}: {wrong}\n{}", show(&history)),
        }
    }
    println!("{sort:?}: {tally}");
    assert!((20..=80).contains(&tally.valid_percent()), "{sort:?}: {tally}, which tests one side only");
    assert!(tally.largest_proof() <= 40, "{sort:?}: {tally}");
}

fn agree_on(model: ModelName) {
    let sorts = Sort::ALL.into_iter().filter(|sort| sort.model() == model);
    sorts.for_each(agree);
}

#[test]
fn register_agrees_with_the_oracle() {
    agree_on(ModelName::Register);
}

#[test]
fn cas_register_agrees_with_the_oracle() {
    agree_on(ModelName::CasRegister);
}

#[test]
fn append_agrees_with_the_oracle() {
    agree_on(ModelName::Append);
}

#[test]
fn kv_agrees_with_the_oracle() {
    agree_on(ModelName::Kv);
}

#[test]
fn set_agrees_with_the_oracle() {
    agree_on(ModelName::Set);
}

#[test]
fn lock_agrees_with_the_oracle() {
    agree_on(ModelName::Lock);
}

#[test]
fn counter_agrees_with_the_oracle() {
    agree_on(ModelName::Counter);
}

#[test]
fn fifo_queue_agrees_with_the_oracle() {
    agree_on(ModelName::FifoQueue);
}

#[test]
fn queue_agrees_with_the_oracle() {
    agree_on(ModelName::Queue);
}

#[test]
fn stack_agrees_with_the_oracle() {
    agree_on(ModelName::Stack);
}

#[test]
fn reentrant_lock_agrees_with_the_oracle() {
    agree_on(ModelName::ReentrantLock);
}

#[test]
fn fenced_lock_agrees_with_the_oracle() {
    agree_on(ModelName::FencedLock);
}

#[test]
fn semaphore_agrees_with_the_oracle() {
    agree_on(ModelName::Semaphore);
}

#[test]
fn multi_register_agrees_with_the_oracle() {
    agree_on(ModelName::MultiRegister);
}

/// If two appends of the same string are open, the one that a put has hidden must not be used in place of the other.
#[test]
fn an_append_hidden_behind_a_put_does_not_replace_an_equal_one() {
    let script = "0 append a
         1 put p
         1 ok
         2 append a
         3 get
         3 ok pa
         0 ok
         2 ok
         3 get
         3 ok pa";
    check(script, Sort::Kv, Expected::Linearizable);
}

/// A value that appears twice in a read must not make up for a missing one.
#[test]
fn a_duplicate_value_does_not_make_a_set_larger() {
    let script = "0 add a
         0 ok
         1 add b
         2 read
         2 ok [a]
         1 ok
         2 read
         2 ok [b b]";
    check(script, Sort::GrowingSet, Expected::Broken);
}

fn check(script: &str, sort: Sort, expected: Expected) {
    let found = judge(&crate::script::history(script), sort);
    assert_eq!(found.map(|found| Expected::from(found.is_linearizable)), Ok(expected));
}
