//! Commands that test the judge. The first two compare it with porcupine-rs 0.3.0 (MIT), the peer:
//!
//! * `duel table [FAMILY..]` measures both on the same histories, and our general search without the special algorithms. Each measurement
//!   is its own process, which is killed if it takes too much time or memory.
//! * `duel fuzz [COUNT]` compares both, and a search through every order, on random small histories.
//! * `duel fuzz-long COUNT` compares both on random histories of up to a hundred operations.
//! * `duel mutants [WORD..]` applies mutations to a copy of the checkers, and confirms that the fuzz or the tests find each.
//! * `duel limits` measures how well the limits on memory and time are kept; `duel limits long` only the limit on time, for a million
//!   operations on one object.
//!
//! * `duel parsers` compares the readers with serde_json, sonic-rs and simd-json.
//!
//! `duel list` names the families. `duel own NAME`, `duel peer NAME` and `duel limit SORT LIMIT` are single measurements.
#![expect(clippy::disallowed_methods, reason = "it measures time, which is what clocks are for")]

mod bounded;
#[path = "../../tests/it/claims.rs"]
mod claims;
#[path = "../../tests/it/cross_check.rs"]
mod cross_check;
mod families;
mod fuzz;
#[path = "../../tests/it/generate.rs"]
mod generate;
mod limits;
#[expect(dead_code, reason = "only registers are measured")]
#[path = "../../tests/it/long_history.rs"]
mod long_history;
mod measure;
mod mutants;
#[path = "../../tests/it/mutations.rs"]
mod mutations;
#[path = "../../tests/it/oracle.rs"]
mod oracle;
mod parsers;
mod peer;
mod table;
#[path = "../../tests/it/tally.rs"]
mod tally;

use histories::checker::linearizable::Method;

fn main() {
    let words: Vec<String> = std::env::args().skip(1).collect();
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    match &words[..] {
        ["list"] => families::all().iter().for_each(|family| println!("{}", family.name)),
        ["own", name] => measure::measure_ours(name, Method::Fitting),
        ["search", name] => measure::measure_ours(name, Method::Search),
        ["peer", name] => measure::peer(name),
        ["fuzz"] => fuzz::small(1_000_000),
        ["fuzz", count] => fuzz::small(count.parse().expect("a number of histories")),
        ["fuzz-long", count] => fuzz::long(count.parse().expect("a number of histories")),
        ["limits"] => limits::print(),
        ["limits", "long"] => limits::long(),
        ["limit", sort, limit] => limits::one(sort, limit),
        ["mutants", wanted @ ..] if mutants::run(wanted) => {}
        ["mutants", ..] => std::process::exit(1),
        ["parsers"] => parsers::print(),
        ["table", wanted @ ..] => table::print(wanted),
        _ => eprintln!(
            "duel table [FAMILY..] | fuzz [COUNT] | fuzz-long COUNT | mutants [WORD..] | limits [long] | parsers | list"
        ),
    }
}
