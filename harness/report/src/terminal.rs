//! Text for a terminal: colours for verdicts and evidence, and the only functions that write to standard output.

mod abridged;
mod sanitize;
mod wrap;

use std::io;
use std::os::fd::AsFd;
use std::sync::atomic::{AtomicBool, Ordering};

use anstyle::{AnsiColor, Style};
use histories::Anomaly;
use histories::report::Scene;
use histories::report::text::{Line, Tone, draw};
use record::Story;
use record::results::VerdictKind;
use record::store::files;
use secrets::Scope;
use serde::Serialize;
use terminal_size::{Width, terminal_size_of};

use self::sanitize::sanitize;

/// The lines of two screens. The report of a verdict has no more.
pub const REPORT_LINES_MAX: usize = 80;

/// The most events that are listed by their numbers for one anomaly.
const EVENTS_LISTED_MAX: usize = 12;

static IS_STDOUT_RESERVED: AtomicBool = AtomicBool::new(false);

/// From now on [`print()`] writes to standard error, so that standard output has nothing but a JSON document.
pub fn reserve_stdout() {
    IS_STDOUT_RESERVED.store(true, Ordering::Relaxed);
}

/// Prints `text` for people on standard output, without colours if it is not a terminal.
///
/// # Errors
/// When standard output cannot be written. A closed pipe is not an error.
pub fn print(text: &str) -> io::Result<()> {
    let text = sanitize(text);
    if IS_STDOUT_RESERVED.load(Ordering::Relaxed) {
        put_out(&mut anstream::stderr().lock(), &fitted(&text, io::stderr()))
    } else {
        put_out(&mut anstream::stdout().lock(), &fitted(&text, io::stdout()))
    }
}

/// `text` without known secrets, and with its long lines wrapped if `stream` is a terminal.
pub fn fitted(text: &str, stream: impl AsFd) -> String {
    let text = secrets::hide(text, Scope::KnownValues);
    match terminal_size_of(stream) {
        Some((Width(width), _)) => wrap::wrap(&text, width.into()),
        None => text.into_owned(),
    }
}

/// Prints a document for a program, such as a script.
///
/// # Errors
/// When standard output cannot be written. A closed pipe is not an error.
pub fn print_exactly(text: &str) -> io::Result<()> {
    put_out(&mut io::stdout().lock(), &secrets::hide(text, Scope::KnownValues))
}

/// Prints `value` as a JSON document.
pub fn print_json(value: &impl Serialize) -> io::Result<()> {
    print_exactly(&files::json(value)?)
}

fn put_out(out: &mut impl io::Write, text: &str) -> io::Result<()> {
    match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        done => done,
    }
}

/// `VALID`, `INVALID` or `UNKNOWN` in its colour.
pub fn banner(verdict: VerdictKind) -> String {
    coloured(verdict, &verdict.name().to_uppercase())
}

pub fn coloured(verdict: VerdictKind, word: &str) -> String {
    let colour = match verdict {
        VerdictKind::Valid => AnsiColor::Green,
        VerdictKind::Invalid => AnsiColor::Red,
        VerdictKind::Unknown => AnsiColor::Yellow,
    };
    let style = colour.on_default().bold();
    format!("{style}{word}{style:#}")
}

/// The story of a run with its verdict. Headings are bold.
pub fn story(verdict: VerdictKind, story: &Story) -> String {
    story.with_others().map(|story| one_story(verdict, story)).collect::<Vec<_>>().join("\n")
}

/// The same in at most `lines_max` lines. If anything is left out, the last line says so.
pub fn story_within(verdict: VerdictKind, whole: &Story, lines_max: usize) -> String {
    match abridged::story(whole, lines_max.saturating_sub(1)) {
        Some(abridged) => {
            story(verdict, &abridged) + "  (abridged: `tribunal inspect` and the report show the rest)\n"
        }
        None => story(verdict, whole),
    }
}

fn one_story(verdict: VerdictKind, story: &Story) -> String {
    let text = with_bold_headings(&story.above_drawing().to_string());
    format!("{}  {text}{}", banner(verdict), story.drawing.iter().map(drawn).collect::<String>())
}

/// `text` with the lines that are not indented in bold.
pub fn with_bold_headings(text: &str) -> String {
    let lines = text.lines().map(|line| {
        let is_heading = !line.is_empty() && !line.starts_with(' ');
        let style = if is_heading { Style::new().bold() } else { Style::new() };
        format!("{style}{line}{style:#}\n")
    });
    lines.collect()
}

/// Describes an anomaly, and draws its `scene`.
pub fn evidence(anomaly: &Anomaly, scene: Option<&Scene>) -> String {
    let mut text = format!("  {anomaly}\n");
    if !anomaly.ops.is_empty() {
        let mut events: Vec<String> = anomaly.ops.iter().map(|index| index.0.to_string()).collect();
        if EVENTS_LISTED_MAX < events.len() {
            let hidden = EVENTS_LISTED_MAX / 2..events.len() - EVENTS_LISTED_MAX / 2;
            let note = format!("({} more)", hidden.len());
            events.splice(hidden, [note]);
        }
        text += &format!("    journal events {}\n", events.join(", "));
    }
    text.extend(scene.map(draw).map(abridged::drawing).iter().flatten().map(drawn));
    text
}

/// The operations that prove an anomaly are in another colour.
fn drawn(Line { tone, text }: &Line) -> String {
    let style = match tone {
        Tone::Proof => AnsiColor::Red.on_default(),
        Tone::Wrong => AnsiColor::Yellow.on_default(),
        Tone::Around | Tone::Time => Style::new().dimmed(),
    };
    format!("    {style}{text}{style:#}\n")
}
