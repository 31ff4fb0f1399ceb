//! Random histories, judged by the checker and the peer. Small ones are also checked by trying every order.

use std::time::Duration;

use fastrand::Rng;
use histories::History;
use histories::journal::Index;
use porcupine_rs::{CheckResult, check_operations, check_operations_timeout};

use crate::cross_check::{self, Expected, Found};
use crate::generate::{End, Shape, Sort, history, random};
use crate::peer;
use crate::tally::Tally;

/// Number of histories between two lines of progress.
const BETWEEN_LINES: u64 = 100_000;

/// Time limit of the peer for a long history.
const PEER_MAX: Duration = Duration::from_millis(500);

/// Compares `count` small histories. Panics at the first disagreement.
pub fn small(count: u64) {
    run(count, 0x5eed_0000_0000, |rng, sort| {
        let history = random(rng, sort);
        let peer_verdict = check_operations(&peer::operations(&history, sort.model()));
        let judged = cross_check::judge(&history, sort).and_then(|found| {
            if found.is_linearizable == peer_verdict {
                Ok(Some(found))
            } else {
                Err(format!("porcupine-rs reports linearizable = {peer_verdict}"))
            }
        });
        (history, judged)
    });
}

/// Compares `count` histories of up to a hundred operations with the peer only. Panics at the first disagreement. Histories that the peer
/// does not decide in time do not count.
pub fn long(count: u64) {
    run(count, 0x1096_0000_0000, |rng, sort| {
        let shape = Shape {
            sort,
            operations: rng.usize(10..100),
            clients: rng.u64(2..6),
            values: rng.usize(1..4),
            unknown_percent: [0, 0, 3][rng.usize(0..3)],
            wrong_percent: [0, 1, 3][rng.usize(0..3)],
            lies_percent: 30,
            end: End::Complete,
        };
        let history = history(rng, shape);
        let peer_verdict = check_operations_timeout(&peer::operations(&history, sort.model()), PEER_MAX);
        let judged = match peer_verdict {
            CheckResult::Unknown => Ok(None),
            CheckResult::Ok | CheckResult::Illegal => {
                let is_proof = |named: &[Index]| {
                    let loosened = peer::loosened(&history, sort.model(), named);
                    check_operations_timeout(&loosened, PEER_MAX) != CheckResult::Ok
                };
                cross_check::compare(
                    &history,
                    sort,
                    Expected::from(peer_verdict == CheckResult::Ok),
                    is_proof,
                )
                .map(Some)
            }
        };
        (history, judged)
    });
}

fn run(count: u64, seeds: u64, judge: impl Fn(&mut Rng, Sort) -> (History, Result<Option<Found>, String>)) {
    let sorts = Sort::ALL.into_iter().filter(|sort| peer::supports(sort.model()));
    let mut tallies: Vec<(Sort, Tally)> = sorts.map(|sort| (sort, Tally::default())).collect();
    let mut all = Tally::default();
    let mut undecided = 0;
    for number in 0..count {
        let index = (number % tallies.len() as u64) as usize;
        let (sort, tally) = &mut tallies[index];
        let (history, judged) = judge(&mut Rng::with_seed(number ^ seeds), *sort);
        match judged {
            Ok(Some(found)) => {
                tally.add(&history, &found);
                all.add(&history, &found);
            }
            Ok(None) => undecided += 1,
            Err(wrong) => panic!("{sort:?} number {number}: {wrong}\n{}", cross_check::show(&history)),
        }
        if (number + 1) % BETWEEN_LINES == 0 {
            eprintln!("{} histories: no disagreement", number + 1);
        }
    }
    for (sort, tally) in &tallies {
        println!("{sort:?}: {tally}");
    }
    println!("All: {all}. No disagreement; {undecided} more that the peer did not decide.");
}
