//! The pages in a real browser: they draw, answer clicks, and no script fails. Skipped where there is no Chromium.

mod browser;
mod runs;

use std::io;
use std::sync::LazyLock;

use browser::{Browser, Visit};
use record::NodeOutput;
use report::Run;
use serde_json::{Value, json};

/// Follows the first finding of the story, then looks for operations with an unknown outcome.
const READ: &str = r##"
seen.all = text("matching");
document.querySelector("button.show").click();
seen.operation = text("operation");
seen.explained = text("explained");
seen.messages = text("sequence");
seen.bodies = text("bodies");
seen.images = document.querySelectorAll("#messages img").length;
seen.lost = document.querySelectorAll("#sequence .lost").length;
const outcome = document.getElementById("filter").elements.outcome;
outcome.value = "2";
outcome.dispatchEvent(new Event("change", { bubbles: true }));
seen.unknown = text("matching");
"##;

const LOOK: &str = r#"
seen.headline = document.querySelector("h1").textContent;
seen.canvases = document.querySelectorAll("canvas").length;
"#;

/// Whatever users wrote, it makes no element.
const CYCLE: &str = r##"
seen.boxes = document.querySelectorAll(".cycle .txn").length;
seen.made = document.querySelectorAll(".cycle i, .cycle img").length;
seen.drawn = document.querySelector(".cycles").textContent;
const [first, second] = [...document.querySelectorAll(".txn")].map((box) => box.getBoundingClientRect());
seen.below = first.width > 100 && first.bottom < second.top;
"##;

const VALUES: &str = r##"
seen.canvases = document.querySelectorAll("#value-term canvas, #value-leader canvas.lanes").length;
seen.values = text("values");
seen.properties = text("properties");
seen.images = document.querySelectorAll("main img").length;
"##;

/// The index asks its server for the runs.
const SERVE: &str = r#"<script>
const run = (number) => ({
  folder: `vr-append/20260101T000000.000Z-${number}`, system: "vr", workload: "append", nemesis: ["kill"], world: "sim", seed: number,
  flaw: null, commit: "c1", verdict: number % 1000 ? "valid" : "invalid", reason: null, ops: { ok: 7 }, story: null, p99_ms: number % 7,
});
const campaigns = [{ name: "20260101T000000.000Z", state: "running", runs: 9, valid: 8, unknown: 0, invalid: 1 }];
const findings = [{ name: "stale", state: "new", open: true, system: "vr", needs: "stall in <b>", headline: "", folder: null }];
const all = { runs: Array.from({ length: 10000 }, (_, number) => run(number)), campaigns, findings };
const headers = new Map([["ETag", "1"]]);
window.fetch = () => Promise.resolve({ status: 200, headers, json: () => Promise.resolve(all) });
</script>"#;

const SEARCH: &str = r#"
seen.all = text("count");
const search = document.getElementById("search");
search.elements.text.value = "invalid vr";
search.dispatchEvent(new Event("input"));
seen.found = text("count");
seen.commits = text("commits");
seen.campaigns = text("campaigns");
seen.findings = text("findings");
"#;

#[test]
fn a_small_page_answers_clicks() {
    check(|seen| answers_clicks(&seen["small"], 40));
}

#[test]
#[ignore = "long"]
fn a_page_of_100000_operations_answers_clicks() {
    check(|seen| answers_clicks(&seen["large"], 100_000));
}

#[test]
fn a_run_without_operations_says_so() {
    check(|seen| {
        has(&seen["begun"], "headline", "no operation has been recorded yet")?;
        has(&seen["begun"], "canvases", "0")
    });
}

#[test]
fn a_valid_run_is_drawn() {
    check(|seen| {
        has(&seen["valid"], "headline", "Every promise was kept")?;
        has(&seen["valid"], "canvases", "3")
    });
}

#[test]
fn a_cycle_is_drawn_with_the_text_of_users() {
    check(|seen| {
        has(&seen["cycle"], "boxes", "2")?;
        has(&seen["cycle"], "made", "0")?;
        has(&seen["cycle"], "below", "true")?;
        has(&seen["cycle"], "drawn", "T1 read <i>k</i> before T2 appended 8 to it")
    });
}

#[test]
fn values_and_properties_are_drawn_with_the_text_of_users() {
    check(|seen| {
        has(&seen["values"], "canvases", "2")?;
        has(&seen["values"], "values", "n1<img src=x>")?;
        has(&seen["values"], "properties", "assertions: 1 not exercised")?;
        has(&seen["values"], "images", "0")
    });
}

#[test]
fn the_index_finds_runs_among_10000() {
    check(|seen| {
        has(&seen["index"], "all", "10000 of 10000 runs, the first 300 are shown")?;
        has(&seen["index"], "found", "10 of 10000 runs")?;
        has(&seen["index"], "commits", "10 invalid")?;
        has(&seen["index"], "findings", "stall in <b>")?;
        has(&seen["index"], "campaigns", "1 invalid, 8 valid")
    });
}

fn check(test: fn(&Value) -> Result<(), String>) {
    // All pages are opened at once, for the first test that runs. `None` without a browser.
    static SEEN: LazyLock<Option<Value>> = LazyLock::new(|| {
        let browser = Browser::find()?;
        Some(visits().and_then(|visits| browser.open(&visits)).expect("the browser opens the pages"))
    });
    match &*SEEN {
        Some(seen) => assert_eq!(test(seen), Ok(())),
        None => skipped::because("chromium", "neither Chromium nor Chrome is installed"),
    }
}

fn visits() -> Result<Vec<Visit>, Box<dyn std::error::Error + Send + Sync>> {
    let index = report::index::PAGE.replacen("</head>", &format!("{SERVE}</head>"), 1);
    let mut visits = vec![
        Visit { name: "small", page: runs::page(&runs::stale_read(40, 1)?), scripts: &[READ] },
        Visit { name: "valid", page: runs::page(&valid()?), scripts: &[LOOK] },
        Visit { name: "begun", page: runs::page(&begun()?), scripts: &[LOOK] },
        Visit { name: "cycle", page: runs::page(&write_skew()?), scripts: &[CYCLE] },
        Visit { name: "values", page: runs::page(&with_values()?), scripts: &[VALUES] },
        Visit { name: "index", page: index, scripts: &[SEARCH] },
    ];
    if skipped::is_full_suite() {
        visits.push(Visit {
            name: "large",
            page: runs::page(&runs::stale_read(100_000, 50)?),
            scripts: &[READ],
        });
    }
    Ok(visits)
}

fn answers_clicks(seen: &Value, operations: usize) -> Result<(), String> {
    has(seen, "all", &format!("{operations} of {operations} operations"))?;
    has(seen, "operation", "read = null on key k0")?;
    // Each operation has two lines, the first line of all is the header, and this is the call of the last operation.
    has(seen, "operation", &format!("line {} of journal.jsonl", 2 * operations))?;
    has(seen, "explained", "no order explains this answer")?;
    has(seen, "messages", "prepare from n1 to n2, 77 bytes")?;
    has(seen, "bodies", r#"n2 (lost)commit{"type": "commit", "note": "</script><img src=x>"}"#)?;
    has(seen, "images", "0")?;
    has(seen, "lost", "1")?;
    has(seen, "unknown", &format!("1 of {operations} operations"))
}

/// Whether that was seen, and no script has failed.
fn has(seen: &Value, field: &str, part: &str) -> Result<(), String> {
    if seen["failures"] != json!([]) {
        return Err(format!("scripts failed: {seen}"));
    }
    let text = seen[field].as_str().map_or_else(|| seen[field].to_string(), str::to_owned);
    if text.contains(part) { Ok(()) } else { Err(format!("{field} has no {part:?}: {seen}")) }
}

/// A run that is in progress, before its first operation.
fn begun() -> io::Result<Run> {
    let journal = r#"{"format":1,"seed":7,"test":{"system":"vr"}}"#;
    Run::parse(None, format!("{journal}\n").as_bytes(), NodeOutput::default()).map(Run::in_progress)
}

/// Two transactions that missed each other's writes. The name of a key looks like HTML.
fn write_skew() -> io::Result<Run> {
    let party = |name: &str, reason: &str| {
        let operations =
            json!([{"text": "read <i>k</i> = []", "proof": true}, {"text": "append 8 to <img src=x>"}]);
        json!({"name": name, "place": "event 0 of client 0", "operations": operations, "reason": reason})
    };
    let reason = "T1 read <i>k</i> before T2 appended 8 to it";
    let cycle = json!({"headline": "G2-item", "transactions": [party("T1", reason), party("T2", reason)]});
    let results = json!({"verdict": "invalid", "cycles": [cycle]}).to_string();
    Run::parse(Some(results.as_bytes()), b"", NodeOutput::default())
}

/// A run in which everything is in order.
fn valid() -> io::Result<Run> {
    let journal = r#"{"i":0,"t":1000,"type":"invoke","process":0,"f":"write","key":"k","value":1}
{"i":1,"t":9000,"type":"ok","process":0,"f":"write","key":"k","value":1}
"#;
    Run::parse(Some(br#"{"verdict":"valid"}"#), journal.as_bytes(), NodeOutput::default())
}

/// A node that reports a number and a text that change, and a constant. The texts look like HTML.
fn with_values() -> io::Result<Run> {
    let journal = r#"{"i":0,"t":1000,"type":"invoke","process":0,"f":"write","key":"k","value":1}
{"i":1,"t":9000,"type":"ok","process":0,"f":"write","key":"k","value":1}
"#;
    let report = |term: u64| {
        let values =
            json!({"term": term.to_string(), "leader": format!("<img src={term}>"), "id": "<img src=x>"});
        format!("{}\n", json!({"t": term * 1000, "event": {"reported": {"values": values}}}))
    };
    let logs = [("n1".to_owned(), (1..5).map(report).collect::<String>().into_bytes())].into();
    let property = json!({"kind": "assertion", "name": "<img src=x>", "status": "not-exercised", "detail": "never true"});
    let results = json!({"verdict": "valid", "properties": [property]}).to_string();
    Run::parse(Some(results.as_bytes()), journal.as_bytes(), NodeOutput { logs, ..NodeOutput::default() })
}
