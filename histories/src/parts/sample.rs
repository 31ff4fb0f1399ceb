//! Random files, to show that a history does not depend on where its file is cut, on the number of threads, or on the parser.

use std::fmt::Write as _;
use std::thread;

use fastrand::Rng;

use crate::checker::executor::Executor;
use crate::history::{Ending, HistoryError, Operation, Parsed};
use crate::values::Values;

/// The syntax of a file, with the values that occur in it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Syntax {
    Json,
    Edn,
}

const FILES: u64 = 4_000;

/// Lengths of parts, in bytes.
const CUTS: [usize; 4] = [1, 90, 700, 1 << 20];

const JSON_VALUES: [&str; 14] = [
    "null",
    "null",
    "1",
    "2",
    "-7",
    "\"a\"",
    "\"é\"",
    "[1,2]",
    "[]",
    "[[1],2]",
    "1.5",
    "true",
    "{\"a\":1}",
    "\"a\\nb\"",
];

const EDN_VALUES: [&str; 18] = [
    "nil",
    "nil",
    "1",
    "2",
    "-7",
    "\"a\"",
    "\"é\"",
    ":a",
    "[1 2]",
    "[:k 2]",
    "[3 [1 2]]",
    "[]",
    "[1, 2 3]",
    "1.5",
    "true",
    "{:a 1}",
    "#{1}",
    "\"a\\nb\"",
];

const JSON_KEYS: [&str; 3] = ["\"k\"", "3", "\"\""];
const EDN_KEYS: [&str; 4] = ["\"k\"", ":k", "3", "\"\""];

const FUNCTIONS: [&str; 8] = ["read", "read", "write", "write", "cas", "append", "drain", "dequeue"];

/// Compares what `read` makes of random files, of which it is told how long the parts are, with what `general` makes of them. Both must
/// accept enough of them.
pub(crate) fn check(
    syntax: Syntax,
    general: impl Fn(&[u8]) -> Result<Parsed, HistoryError>,
    read: impl Fn(&[u8], usize, &dyn Executor) -> Result<Parsed, HistoryError>,
) {
    let mut accepted = 0;
    let files = skipped::by_size(FILES / 10, FILES);
    for seed in 0..files {
        let mut rng = Rng::with_seed(seed);
        let text = file(&mut rng, syntax);
        let expected = general(&text);
        accepted += u64::from(expected.is_ok());
        let expected = dump(expected);
        for cut in CUTS {
            let threads = Threads(rng.usize(1..4));
            let found = dump(read(&text, cut, &threads));
            let text = String::from_utf8_lossy(&text);
            assert_eq!(found, expected, "seed {seed}, parts of {cut} bytes, {threads:?}\n{text}");
        }
    }
    assert!((files / 4..files * 3 / 4).contains(&accepted), "{accepted} of {files} files were accepted");
}

#[derive(Debug)]
struct Threads(usize);

impl Executor for Threads {
    fn workers(&self) -> usize {
        self.0
    }

    #[expect(clippy::disallowed_methods, reason = "the reader must give the same result in several threads")]
    fn run(&self, work: &(dyn Fn() + Sync)) {
        thread::scope(|scope| {
            (1..self.0).for_each(|_| drop(scope.spawn(work)));
            work();
        });
    }
}

/// Everything that a reader says.
fn dump(parsed: Result<Parsed, HistoryError>) -> String {
    let parsed = match parsed {
        Ok(parsed) => parsed,
        Err(error) => return error.to_string(),
    };
    let history = &parsed.history;
    let mut text = format!("{:?} {:?} {}", parsed.warnings, parsed.header, history.key_count());
    history.nemesis().for_each(|event| write!(text, "\n{event:?}").expect("it is a string"));
    for operation in history.operations() {
        text.push('\n');
        text.push_str(&dump_operation(&operation, history.values()));
    }
    text
}

fn dump_operation(operation: &Operation<'_>, values: &Values) -> String {
    let Operation { index, process, f, key, value, call, ret, completed, ending, node, order } = operation;
    let ending = match ending {
        Ending::Ok(answer) => format!("ok {}", values.json(answer)),
        Ending::Fail { error, saw } => format!("fail {error} {:?}", saw.map(|saw| values.json(saw))),
        Ending::Info { error } => format!("info {error}"),
        Ending::Unfinished => String::new(),
    };
    let value = values.json(value);
    format!(
        "{index:?} {process} {f} {key:?} {value} {call:?} {ret:?} {completed:?} {ending} {node:?} {order:?}"
    )
}

/// An open operation with its key.
#[derive(Clone, Copy)]
struct Open {
    f: &'static str,
    key: Option<&'static str>,
    value: &'static str,
}

fn pick(rng: &mut Rng, from: &[&'static str]) -> &'static str {
    from[rng.usize(..from.len())]
}

/// A file of which something may be damaged.
fn file(rng: &mut Rng, syntax: Syntax) -> Vec<u8> {
    let keys: &[&str] = match syntax {
        _ if rng.bool() => &[],
        Syntax::Json => &JSON_KEYS,
        Syntax::Edn => &EDN_KEYS,
    };
    let mut open: [Option<Open>; 4] = [None; 4];
    let mut text = String::new();
    for number in 0..rng.usize(1..25) {
        let process = rng.usize(..open.len());
        let (edge, event) = match open[process].take() {
            None => {
                let event = call(rng, syntax, keys);
                open[process] = Some(event);
                ("invoke", event)
            }
            Some(event) => {
                let edge = pick(rng, &["ok", "ok", "ok", "fail", "info"]);
                let value =
                    if rng.u32(..4) > 0 && event.f != "read" { event.value } else { value(rng, syntax) };
                (edge, Open { value, ..event })
            }
        };
        text.push_str(&line(rng, syntax, (number, process, edge), event));
        text.push_str(pick(rng, &["\n", "\n", "\n", "\n", "\n", "\r\n", "\n\n", " \n"]));
    }
    damage(rng, text)
}

fn value(rng: &mut Rng, syntax: Syntax) -> &'static str {
    if rng.bool() {
        return pick(rng, &["1", "2", "3"]);
    }
    pick(rng, if syntax == Syntax::Json { &JSON_VALUES } else { &EDN_VALUES })
}

/// A call; `keys` are the names of the objects, if they have names.
fn call(rng: &mut Rng, syntax: Syntax, keys: &[&'static str]) -> Open {
    let f = pick(rng, &FUNCTIONS);
    let null = if syntax == Syntax::Json { "null" } else { "nil" };
    let value = match f {
        "write" | "append" if rng.u32(..5) > 0 => value(rng, syntax),
        "cas" if syntax == Syntax::Json => "[1,2]",
        "cas" => "[1 2]",
        _ => null,
    };
    let key = (!keys.is_empty() && rng.u32(..20) > 0).then(|| pick(rng, keys));
    Open { f, key, value }
}

/// An event in the usual order of its fields, or in another one.
fn line(rng: &mut Rng, syntax: Syntax, (number, process, edge): (usize, usize, &str), event: Open) -> String {
    let Open { f, key, value } = event;
    let word = |word: &str| if syntax == Syntax::Json { format!("\"{word}\"") } else { format!(":{word}") };
    let time =
        if syntax == Syntax::Edn && rng.u32(..15) == 0 { "-1".to_owned() } else { (number * 5).to_string() };
    let [index_name, time_name] = if syntax == Syntax::Json { ["i", "t"] } else { ["index", "time"] };
    let (key, value) = match key {
        Some(key) if syntax == Syntax::Edn && rng.u32(..30) > 0 => (None, format!("[{key} {value}]")),
        _ => (key, value.to_owned()),
    };
    let mut fields = vec![
        (index_name, number.to_string()),
        (time_name, time),
        ("type", word(edge)),
        ("process", if rng.u32(..40) == 0 { word("nemesis") } else { process.to_string() }),
        ("f", word(f)),
    ];
    fields.extend(key.map(|key| ("key", key.to_owned())));
    fields.push(("value", value));
    if matches!(edge, "fail" | "info") || syntax == Syntax::Json {
        let null = if syntax == Syntax::Json { "null" } else { "nil" };
        fields.push(("error", if edge == "invoke" { null.to_owned() } else { word("timeout") }));
    }
    if rng.u32(..10) == 0 {
        fields.push((
            pick(rng, &["node", "own", "saw"]),
            pick(rng, &["\"n1\"", "5", "[1]", "\"\\t\""]).to_owned(),
        ));
    }
    if rng.u32(..6) == 0 {
        rng.shuffle(&mut fields);
    }
    let fields = fields.iter().map(|(name, value)| match syntax {
        Syntax::Json => format!("\"{name}\":{value}"),
        Syntax::Edn => format!(":{name} {value}"),
    });
    let between =
        if syntax == Syntax::Json { "," } else { pick(rng, &[", ", ", ", ", ", ", ", " ", ",\n "]) };
    let tag = if syntax == Syntax::Edn { pick(rng, &["", "#jepsen.history.Op"]) } else { "" };
    format!("{tag}{{{}}}", fields.collect::<Vec<_>>().join(between))
}

/// Cuts off the end of some files, and changes a byte in others.
fn damage(rng: &mut Rng, text: String) -> Vec<u8> {
    let mut text = text.into_bytes();
    let index = rng.usize(..text.len());
    match rng.u32(..6) {
        0 => text.truncate(index),
        1 => text[index] = *rng.choice(b"{}[]\":;,0-1.e \t\\\nx\xff").expect("there are some"),
        _ => {}
    }
    text
}
