//! Judges a store while threads use it.
//!
//!     cargo run -p histories --example threads
#![expect(clippy::disallowed_methods, reason = "it measures real threads")]

use std::sync::Mutex;
use std::thread;

use histories::{CallRecorder, Model, explain};

/// One number: `Some` writes it, `None` reads it.
struct Register;

impl Model for Register {
    type Input = Option<u64>;
    type Output = u64;
    type State = u64;

    fn init(&self) -> u64 {
        0
    }

    fn step(&self, state: &mut u64, input: &Option<u64>, output: Option<&u64>) -> bool {
        *state = input.unwrap_or(*state);
        output.is_none_or(|output| output == state)
    }
}

fn main() {
    let store = Mutex::new(0);
    let recorder = CallRecorder::new();
    thread::scope(|threads| {
        for client in 0..4 {
            let store = &store;
            let recorder = &recorder;
            threads.spawn(move || {
                for number in 0..250 {
                    let input = (number % 2 == 0).then_some(client * 1_000 + number);
                    recorder.record(input, || {
                        let mut value = store.lock().expect("no thread panics");
                        *value = input.unwrap_or(*value);
                        *value
                    });
                }
            });
        }
    });
    let calls = recorder.calls();
    let explanation = explain(&Register, &calls);
    assert!(explanation.is_linearizable(), "{explanation}");
    println!("{explanation}");
}
