//! Checks the limit on memory by counting allocations. It is its own process, because it counts all allocations in the process.

#[expect(dead_code, reason = "hard histories are long, not those of the fuzz")]
#[path = "it/generate.rs"]
mod generate;
#[expect(dead_code, reason = "only the generator needs it here")]
#[path = "it/oracle.rs"]
mod oracle;

use std::alloc::{GlobalAlloc, Layout, System};
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

use fastrand::Rng;
use histories::checker::eventual::Eventual;
use histories::checker::linearizable::Method;
use histories::checker::sequential::Sequential;
use histories::history::Time;
use histories::{Checker, ExactlyOnce, Function, History, Limits, Linearizable, ModelName, Outcome, Verdict};
use serde_json::json;

use generate::{End, Shape, Sort, history};

/// Counts the bytes in use, and their maximum.
struct Counting;

static IN_USE: AtomicUsize = AtomicUsize::new(0);
static PEAK: AtomicUsize = AtomicUsize::new(0);

// SAFETY: the system's allocator does all the work.
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        let in_use = IN_USE.fetch_add(layout.size(), Ordering::Relaxed) + layout.size();
        PEAK.fetch_max(in_use, Ordering::Relaxed);
        // SAFETY: the caller fulfils the contract.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        IN_USE.fetch_sub(layout.size(), Ordering::Relaxed);
        // SAFETY: the caller fulfils the contract.
        unsafe { System.dealloc(pointer, layout) }
    }
}

#[global_allocator]
static ALLOCATOR: Counting = Counting;

const LIMIT_BYTES: usize = 1 << 20;

/// Tables whose size depends on the length of the history do not count against the limit.
const BESIDE_BYTES: usize = LIMIT_BYTES * 3 / 4;

/// A search that needs more memory than the limit ends after this many checks of the time, each after some thousand steps.
const LOOKS_MAX: usize = 100;

/// The result of a judgement.
struct Judged {
    /// Additional memory at the peak.
    peak: usize,
    /// Number of checks of the time.
    looks: usize,
    verdict: Verdict,
}

/// Only one test at a time may count.
static COUNTS: Mutex<()> = Mutex::new(());

fn judged(history: &History, model: ModelName, memory_bytes_max: usize, looks_max: usize) -> Judged {
    let checker = Linearizable::new(model).with_method(Method::Search);
    judged_by(&checker, history, memory_bytes_max, looks_max)
}

fn judged_by(checker: &dyn Checker, history: &History, memory_bytes_max: usize, looks_max: usize) -> Judged {
    let looks = AtomicUsize::new(0);
    let limits = Limits {
        memory_bytes_max: memory_bytes_max as u64,
        may_go_on: &|| looks.fetch_add(1, Ordering::Relaxed) < looks_max,
        ..Limits::default()
    };
    let before = IN_USE.load(Ordering::Relaxed);
    PEAK.store(before, Ordering::Relaxed);
    let verdict = checker.check(history, &limits).verdict;
    Judged { peak: PEAK.load(Ordering::Relaxed) - before, looks: looks.into_inner(), verdict }
}

/// A hard history of this kind.
fn hard(sort: Sort, seed: u64) -> History {
    let mut rng = Rng::with_seed(seed);
    let shape = Shape {
        sort,
        operations: 400,
        clients: 60,
        values: 3,
        unknown_percent: 20,
        wrong_percent: 5,
        lies_percent: 100,
        end: End::Early,
    };
    history(&mut rng, shape)
}

/// Additions of even amounts, each twice the previous one and all with unknown outcomes, and then a read of an odd number. No two subsets
/// have the same sum, so no search can finish.
fn endless() -> History {
    let mut builder = History::builder();
    for process in 0..60 {
        builder
            .invoke_with(Time(process), process, Function::Inc, "k", json!(1_u64 << (process + 1)))
            .expect("a well-formed history");
    }
    builder.invoke_with(Time(900), 1000, Function::Read, "k", json!(null)).expect("a well-formed history");
    builder.complete_with(Time(901), 1000, Outcome::Ok(json!(77_777_777))).expect("a well-formed history");
    builder.finish()
}

fn assert_told(verdict: &Verdict) {
    let Verdict::Unknown(reason) = verdict else { panic!("{verdict:?}") };
    assert!(reason.contains(" bytes"), "{reason}");
    assert!(reason.starts_with("key k: "), "{reason}");
}

#[test]
#[ignore = "long"]
fn a_search_at_its_memory_limit_drops_places_and_allocates_no_more() {
    let _counts = COUNTS.lock();
    // A place in the memo takes at least 24 bytes, and each step of this search reaches a new one.
    const ENTRIES_MAX: usize = LIMIT_BYTES / 24;
    const STEPS_BETWEEN_LOOKS: usize = 1024;
    let endless = judged(&endless(), ModelName::Counter, LIMIT_BYTES, usize::MAX);
    assert_told(&endless.verdict);
    assert!(endless.peak <= LIMIT_BYTES + BESIDE_BYTES, "{} bytes", endless.peak);
    assert!(
        ENTRIES_MAX < (endless.looks - 1) * STEPS_BETWEEN_LOOKS,
        "{} looks, in which it did not have to forget anything",
        endless.looks
    );

    let mut decided = 0;
    let mut given_up = 0;
    for sort in Sort::ALL {
        for seed in 0..2 {
            let history = hard(sort, seed);
            let limited = judged(&history, sort.model(), LIMIT_BYTES, LOOKS_MAX);
            let Judged { peak, looks, verdict } = &limited;
            println!("{sort:?} seed {seed}: {peak} bytes, {looks} looks, {}", verdict.name());
            assert!(*peak <= LIMIT_BYTES + BESIDE_BYTES, "{sort:?} seed {seed}: {peak} bytes, {verdict:?}");
            let free = judged(&history, sort.model(), LIMIT_BYTES * 64, LOOKS_MAX);
            println!("  free: {} bytes, {} looks, {}", free.peak, free.looks, free.verdict.name());
            if free.peak <= LIMIT_BYTES + BESIDE_BYTES {
                continue;
            }
            match verdict {
                Verdict::Unknown(_) if *looks > LOOKS_MAX => {}
                Verdict::Unknown(_) => {
                    assert_told(verdict);
                    given_up += 1;
                }
                Verdict::Valid | Verdict::Invalid(_) => decided += 1,
            }
        }
    }
    println!("{decided} decided, {given_up} given up");
    assert!(1 <= decided, "no history was decided after places were dropped");
    assert!(1 <= given_up, "no search gave up");
}

/// Changes with different values, each by another client, and then reads of what was there before them.
fn forgotten(change: Function, changes: u64, before: &serde_json::Value) -> History {
    let mut builder = History::builder();
    for index in 0..changes + 500 {
        let (f, argument, answer) = if index < changes {
            (change, json!(index), json!(index))
        } else {
            (Function::Read, json!(null), before.clone())
        };
        let process = index.min(changes);
        builder.invoke_with(Time(2 * index), process, f, "k", argument).expect("a well-formed history");
        builder
            .complete_with(Time(2 * index + 1), process, Outcome::Ok(answer))
            .expect("a well-formed history");
    }
    builder.finish()
}

#[test]
#[ignore = "long"]
fn every_checker_keeps_its_memory_limit() {
    const LIMIT_BYTES: usize = 1 << 18;
    const BESIDE_BYTES: usize = LIMIT_BYTES * 3 / 4;
    let _counts = COUNTS.lock();
    let [register, list, set] = [ModelName::Register, ModelName::Append, ModelName::Set].map(Sequential::new);
    let nothing = json!(null);
    let empty = json!([]);
    let cases: [(&dyn Checker, Function, u64, &serde_json::Value); 6] = [
        (&register, Function::Write, 500, &nothing),
        (&list, Function::Append, 500, &empty),
        (&set, Function::Add, 500, &empty),
        (&Eventual, Function::Append, 5_000, &empty),
        (&Eventual, Function::Add, 5_000, &empty),
        (&ExactlyOnce, Function::Append, 5_000, &empty),
    ];
    for (checker, change, changes, before) in cases.into_iter().step_by(skipped::by_size(3, 1)) {
        let history = forgotten(change, changes, before);
        let free = judged_by(checker, &history, LIMIT_BYTES * 64, usize::MAX);
        let Judged { peak, verdict, .. } = judged_by(checker, &history, LIMIT_BYTES, usize::MAX);
        let what = format!("{} of {change}: {peak} bytes, else {}", checker.name(), free.peak);
        println!("{what}, {} and {}", verdict.name(), free.verdict.name());
        let Verdict::Unknown(reason) = verdict else { panic!("{what}: {verdict:?}") };
        assert!(reason.contains(" bytes"), "{what}: {reason}");
        assert!(peak <= LIMIT_BYTES + BESIDE_BYTES, "{what}");
        assert!(LIMIT_BYTES < free.peak, "{what}, so that it proves nothing");
    }
}
