//! Small protocols, with and without mistakes, as a user would test them.

mod cas_paxos;
mod cell;
mod invariants;
mod links;
mod log;
mod members;
mod one_leader;
mod search;
mod story;
mod tutorial;
mod workloads;

use std::panic::{AssertUnwindSafe, catch_unwind};

/// The message with which `test` fails.
fn failure(test: impl FnOnce()) -> String {
    let panic = catch_unwind(AssertUnwindSafe(test)).expect_err("the test fails");
    *panic.downcast::<String>().expect("it panics with a text")
}

#[track_caller]
fn assert_contains(message: &str, expected: &[&str]) {
    for text in expected {
        assert!(message.contains(text), "{text:?} is missing in:\n{message}");
    }
}
