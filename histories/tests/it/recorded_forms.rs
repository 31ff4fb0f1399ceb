//! Random histories on their way through the readers: written as people and their tools record them, read back, judged, and compared with
//! a search through every order.

use fastrand::Rng;
use histories::format::{Format, read, write};
use histories::history::History;
use histories::{Limits, Linearizable, ModelName, Verdict};
use serde_json::{Value, json};

use crate::generate::{Sort, random};
use crate::oracle;

/// Histories of each kind; the environment variable `HISTORIES_FUZZ` sets another number.
const HISTORIES: u64 = 500;

/// An event, with the fields of our journal.
type Event = serde_json::Map<String, Value>;

/// The events of a random history, one after the other: not every form has times, which would show what happened at the same moment.
fn events(rng: &mut Rng, sort: Sort) -> Vec<Event> {
    let mut text = Vec::new();
    write(&mut text, &random(rng, sort), Format::Jsonl).expect("writing to memory cannot fail");
    let lines = text.split(|&byte| byte == b'\n').skip(1).filter(|line| !line.is_empty());
    let event = |(number, line)| {
        let mut event: Event = serde_json::from_slice(line).expect("it is an object");
        event.insert("t".to_owned(), json!(number));
        event
    };
    lines.enumerate().map(event).collect()
}

/// The forms in which the same events are written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Form {
    Journal,
    JepsensJson,
    Edn,
    /// With the key before the value.
    Pairs,
    Text,
}

const FORMS: [Form; 5] = [Form::Journal, Form::JepsensJson, Form::Edn, Form::Pairs, Form::Text];

fn render(events: &[Event], form: Form) -> String {
    let lines = events.iter().enumerate().map(|(index, event)| match form {
        Form::Journal => serde_json::to_string(event).expect("it is JSON"),
        Form::JepsensJson => {
            let value = &event["value"];
            let error = &event["error"];
            let mut line = json!({"index": index, "time": event["t"], "type": event["type"], "process": event["process"],
                "f": event["f"], "value": value, "error": error});
            if let Some(saw) = event.get("saw") {
                line["saw"] = saw.clone();
            }
            line.to_string()
        }
        Form::Edn | Form::Pairs => {
            let value = edn(&event["value"]);
            let value = if form == Form::Pairs { format!("[\"k\" {value}]") } else { value };
            let saw = event.get("saw").map_or_else(String::new, |saw| format!(", :saw {}", edn(saw)));
            let [kind, f, process, error] = ["type", "f", "process", "error"].map(|name| edn(&event[name]).replace('"', ""));
            let error = if error == "nil" { String::new() } else { format!(", :error :{error}") };
            format!("{{:type :{kind}, :f :{f}, :process {process}, :value {value}{error}{saw}}}")
        }
        Form::Text => {
            let [kind, f, process, error] = ["type", "f", "process", "error"].map(|name| edn(&event[name]).replace('"', ""));
            let error = if error == "nil" { String::new() } else { format!("\t:{error}") };
            format!("{process}\t:{kind}\t:{f}\t{}{error}", edn(&event["value"]))
        }
    });
    lines.map(|line| line + "\n").collect()
}

fn edn(value: &Value) -> String {
    match value {
        Value::Null => "nil".to_owned(),
        Value::Array(items) => format!("[{}]", items.iter().map(edn).collect::<Vec<_>>().join(" ")),
        other => other.to_string(),
    }
}

fn reread(text: &str) -> History {
    read(text.as_bytes(), "told", Format::Auto).unwrap_or_else(|error| panic!("{error}\n{text}")).history
}

/// The verdict, and whether nothing contradicts a valid one.
fn judged(history: &History, sort: Sort) -> &'static str {
    // Transactions with one access each are plain reads and writes.
    let model = if sort == Sort::MultiRegister {
        ModelName::of(history).unwrap_or(sort.model())
    } else {
        sort.model()
    };
    let history = if sort == Sort::Semaphore {
        history.clone().starting_as(json!(oracle::PERMITS))
    } else {
        history.clone()
    };
    match Linearizable::new(model).judge(&history, &Limits::default()).expect("the model fits").verdict {
        Verdict::Unknown(reason) if reason.starts_with("vacuous") => "valid",
        verdict => verdict.name(),
    }
}

fn expected(history: &History, sort: Sort) -> &'static str {
    if oracle::is_linearizable(history, sort.model(), |_| true) { "valid" } else { "invalid" }
}

fn seeds() -> std::ops::Range<u64> {
    let asked = std::env::var("HISTORIES_FUZZ").ok().and_then(|text| text.parse().ok());
    0..asked.unwrap_or(skipped::by_size(HISTORIES / 20, HISTORIES))
}

/// Kinds of which each call has a value that the answer repeats.
fn chooses_values(sort: Sort) -> bool {
    matches!(
        sort,
        Sort::Register
            | Sort::UniqueRegister
            | Sort::CasRegister
            | Sort::UniqueCas
            | Sort::Append
            | Sort::RepeatedAppend
            | Sort::GrowingSet
            | Sort::UniqueQueue
            | Sort::Queue
            | Sort::Stack
    )
}

#[test]
#[ignore = "long"]
fn a_history_has_the_same_verdict_in_every_form() {
    for sort in Sort::ALL.into_iter().filter(|sort| *sort != Sort::ReentrantLock) {
        for seed in seeds() {
            let rng = &mut Rng::with_seed(seed);
            let mut events = events(rng, sort);
            let expected = expected(&reread(&render(&events, Form::Journal)), sort);
            if chooses_values(sort) {
                choose_late(rng, &mut events);
            }
            let form = *rng.choice(&FORMS).expect("there are forms");
            // Lines of text have no place for the value that a compare-and-set saw, and transactions name their keys.
            let has_saw = events.iter().any(|event| event.contains_key("saw"));
            if form == Form::Text && has_saw || form == Form::Pairs && sort == Sort::MultiRegister {
                continue;
            }
            let text = render(&events, form);
            assert_eq!(judged(&reread(&text), sort), expected, "{sort:?} seed {seed} as {form:?}\n{text}");
        }
    }
}

/// Some clients choose their value themselves, so that only the answer has it.
fn choose_late(rng: &mut Rng, events: &mut [Event]) {
    for index in 0..events.len() {
        let is_call = events[index]["type"] == "invoke" && !events[index]["value"].is_null();
        let process = events[index]["process"].clone();
        let end = (index + 1..events.len()).find(|&end| events[end]["process"] == process);
        if let Some(end) = end
            && is_call
            && rng.u32(0..3) == 0
            && events[end]["type"] == "ok"
            && events[end]["value"] == events[index]["value"]
        {
            events[index]["value"] = Value::Null;
        }
    }
}

/// A register may start with any value, and its verdict is that of the best one.
#[test]
#[ignore = "long"]
fn registers_may_start_with_any_value() {
    for sort in [Sort::Register, Sort::UniqueRegister, Sort::CasRegister, Sort::UniqueCas, Sort::SilentCas] {
        for seed in seeds() {
            let rng = &mut Rng::with_seed(seed);
            let mut events = events(rng, sort);
            // What was null at first is another value now, which may also be written later.
            let start = json!(rng.u32(0..3));
            events.iter_mut().for_each(|event| start_as(event, &start));
            let text = render(&events, Form::Edn);
            let history = reread(&text);
            let values = (0..24).map(|value| json!(value)).chain([json!(null)]);
            let explained = values
                .filter(|start| may_start_as(&events, start))
                .any(|start| oracle::is_explained(&history, sort.model(), &start, |_| true));
            let found = Linearizable::new(sort.model())
                .judge_from_any_start(&history, &Limits::default())
                .expect("the model fits");
            let is_invalid = matches!(found.0.verdict, Verdict::Invalid(_));
            assert_eq!(is_invalid, !explained, "{sort:?} seed {seed}: {found:?}\n{text}");
        }
    }
}

/// A value that was already being written when it was first seen came from that write, unless values are written repeatedly.
fn may_start_as(events: &[Event], start: &Value) -> bool {
    let old_and_new = |event: &Event| match event["f"].as_str() {
        Some("cas") => (event["value"][0].clone(), event["value"][1].clone()),
        Some("read") => (event["value"].clone(), Value::Null),
        _ => (Value::Null, event["value"].clone()),
    };
    let writes: Vec<&Event> =
        events.iter().filter(|event| event["type"] == "invoke" && event["f"] != "read").collect();
    let new: Vec<String> = writes.iter().map(|event| old_and_new(event).1.to_string()).collect();
    let is_repeated = new.iter().any(|value| new.iter().filter(|other| *other == value).count() > 1);
    let sees = |event: &&Event| {
        let saw = event.get("saw").unwrap_or(&Value::Null);
        event["type"] == "ok" && event["f"] != "write" && old_and_new(event).0 == *start || saw == start
    };
    let seen = events.iter().find(sees).map_or(u64::MAX, |event| event["t"].as_u64().expect("a time"));
    let is_written = |event: &&Event| old_and_new(event).1 == *start && event["t"].as_u64() < Some(seen);
    start.is_null() || is_repeated || !writes.iter().copied().any(|event| is_written(&event))
}

fn start_as(event: &mut Event, start: &Value) {
    let replace = |value: &mut Value| {
        if value.is_null() {
            *value = start.clone()
        }
    };
    if event["f"] == "cas" {
        event["value"].as_array_mut().into_iter().flatten().for_each(replace);
        event.get_mut("saw").into_iter().for_each(replace);
    } else if event["f"] == "read" && event["type"] == "ok" {
        event.get_mut("value").into_iter().for_each(replace);
    }
}

/// A value that nobody knows may have been any one value.
#[test]
fn an_unknown_value_counts_for_any_one_value() {
    let sorts =
        [Sort::Register, Sort::CasRegister, Sort::Append, Sort::GrowingSet, Sort::UniqueQueue, Sort::Stack];
    for (sort, seed) in sorts.into_iter().flat_map(|sort| seeds().map(move |seed| (sort, seed))) {
        let rng = &mut Rng::with_seed(seed);
        let events = events(rng, sort);
        let Some(lost) = any_lost_value(rng, &events) else { continue };
        let with = |value: &Value| {
            let mut events = events.clone();
            lost.iter().for_each(|&index| events[index]["value"] = value.clone());
            events
        };
        let answers = events.iter().filter(|event| event["type"] != "invoke").flat_map(values);
        let explained = answers
            .chain([json!("another")])
            // Nothing comes out of an empty queue or stack.
            .filter(|value| !value.is_null() || !matches!(sort, Sort::UniqueQueue | Sort::Stack))
            .any(|value| expected(&reread(&render(&with(&value), Form::Journal)), sort) == "valid");
        let text = render(&with(&Value::Null), Form::Edn);
        let found = judged(&reread(&text), sort);
        assert_eq!(found, if explained { "valid" } else { "invalid" }, "{sort:?} seed {seed}\n{text}");
    }
}

fn values(event: &Event) -> Vec<Value> {
    let saw = event.get("saw").cloned();
    match &event["value"] {
        Value::Array(items) => items.iter().cloned().chain(saw).collect(),
        other => [other.clone()].into_iter().chain(saw).collect(),
    }
}

/// The call and the end of an operation of unknown outcome that has one value.
fn any_lost_value(rng: &mut Rng, events: &[Event]) -> Option<Vec<usize>> {
    let end_of = |call: usize| {
        let process = &events[call]["process"];
        (call + 1..events.len()).find(|&end| events[end]["process"] == *process)
    };
    let is_lost = |&call: &usize| {
        let event = &events[call];
        let has_value = !event["value"].is_null() && !event["value"].is_array();
        event["type"] == "invoke" && has_value && end_of(call).is_none_or(|end| events[end]["type"] == "info")
    };
    let lost: Vec<usize> = (0..events.len()).filter(is_lost).collect();
    rng.choice(&lost).map(|&call| [call].into_iter().chain(end_of(call)).collect())
}

/// Nothing that begins after everything else has ended can excuse a violation.
#[test]
#[ignore = "long"]
fn a_later_operation_excuses_nothing() {
    for (sort, seed) in Sort::ALL.into_iter().flat_map(|sort| seeds().map(move |seed| (sort, seed))) {
        let rng = &mut Rng::with_seed(seed);
        let mut events = events(rng, sort);
        if sort == Sort::ReentrantLock || judged(&reread(&render(&events, Form::Journal)), sort) != "invalid"
        {
            continue;
        }
        let last = events.last().map_or(0, |event| event["t"].as_u64().expect("a time"));
        let calls: Vec<Event> = events.iter().filter(|event| event["type"] == "invoke").cloned().collect();
        let mut call = rng.choice(&calls).expect("an invalid history has operations").clone();
        for (field, value) in [("i", json!(1_000_000)), ("t", json!(last + 1)), ("process", json!(999))] {
            call.insert(field.to_owned(), value);
        }
        events.push(call);
        let text = render(&events, Form::Journal);
        assert_eq!(judged(&reread(&text), sort), "invalid", "{sort:?} seed {seed}\n{text}");
    }
}

#[test]
#[ignore = "long"]
fn names_do_not_matter() {
    let is_named = |sort: &Sort| chooses_values(*sort);
    for (sort, seed) in
        Sort::ALL.into_iter().filter(is_named).flat_map(|sort| seeds().map(move |seed| (sort, seed)))
    {
        let mut events = events(&mut Rng::with_seed(seed), sort);
        let expected = expected(&reread(&render(&events, Form::Journal)), sort);
        for event in &mut events {
            event.insert("key".to_owned(), json!("another key"));
            for name in ["value", "saw"] {
                event.get_mut(name).into_iter().for_each(rename);
            }
        }
        let text = render(&events, Form::Journal);
        assert_eq!(judged(&reread(&text), sort), expected, "{sort:?} seed {seed}\n{text}");
    }
}

/// Numbers become texts, and some texts numbers.
fn rename(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(rename),
        Value::Number(number) => *value = json!(number.to_string()),
        Value::String(text) => {
            *value = text
                .strip_prefix('t')
                .and_then(|digits| digits.parse::<i64>().ok())
                .map_or(json!([text]), |number| json!(number));
        }
        Value::Null | Value::Bool(_) | Value::Object(_) => {}
    }
}
