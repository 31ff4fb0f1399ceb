//! Keeps the machine busy with other work.
#![expect(clippy::disallowed_methods, reason = "the other work is done by threads")]

use std::{hint, thread};

/// Does `work` while this number of other threads spin.
pub(crate) fn under_load<T: Send>(threads: usize, work: impl FnOnce() -> T + Send) -> T {
    thread::scope(|scope| {
        let working = scope.spawn(work);
        thread::scope(|others| {
            for _ in 0..threads {
                others.spawn(|| {
                    while !working.is_finished() {
                        hint::spin_loop();
                    }
                });
            }
        });
        working.join().expect("the work succeeds")
    })
}
