//! Explains why a run failed, as a panic message.

use std::path::PathBuf;
use std::{env, fs};

use contract::Recording;
use engine::Case;
use engine::config::test::SystemUnderTest;
use engine::judge::analyzed_run::AnalyzedRun;
use engine::runner::progress::NoProgress;
use engine::runner::sim::{SimRun, SimRunOptions, Simulator};
use engine::shrink::{Shrinker, SingleAttempt};
use record::aggregate::failure::Failure;
use record::results::Results;
use record::store::{RunDirectory, Store};
use simulator::builtin::Simulated;
use tracing::subscriber::with_default;

use crate::excerpt::Excerpt;
use crate::log_capture::LogCapture;
use crate::operation::Operation;
use crate::protocol::Protocol;
use crate::setup::Setup;
use crate::system::Embedded;
use crate::transcript::{Line, Transcript};

/// The maximum number of smaller cases that are tried.
const SMALLER_MAX: u64 = 1_500;

/// A case whose result has changed runs up to this many more times, until two transcripts differ.
const REPETITIONS_MAX: usize = 5;

/// A run with its transcript.
struct Transcribed {
    run: SimRun,
    lines: Vec<Line>,
}

/// The story of the smallest run that fails like `failed`. `repeat` is the command that runs it again.
pub(crate) fn explain<P: Protocol<O>, O: Operation>(
    setup: &Setup<P, O>,
    failed: &AnalyzedRun,
    repeat: &str,
) -> String {
    let run = |case: &Case| Transcribed::run(setup, case);
    let told = match confirm(&failed.case, &failed.results, &run) {
        Ok(original) => match smallest(failed) {
            Some((case, results)) => confirm(&case, &results, &run),
            None => Ok(original),
        },
        Err(difference) => Err(difference),
    };
    match told {
        Ok(transcribed) => format!("{} broke a promise.\n\n{}", P::NAME, transcribed.story(repeat)),
        Err(difference) => format!(
            "{} broke a promise: {}.\n\nThe protocol is not deterministic, so the run cannot be shrunk or repeated. {difference}\n\
             Look for iteration over a HashMap or HashSet, a clock or random numbers that are not from `Io`, a thread, or a static variable.\n",
            P::NAME,
            failed.results.reason.as_deref().unwrap_or_default(),
        ),
    }
}

/// Runs `case` again. The error says how its runs differ, if it does not end with the `expected` results every time.
fn confirm(
    case: &Case,
    expected: &Results,
    run: &dyn Fn(&Case) -> Transcribed,
) -> Result<Transcribed, String> {
    let first = run(case);
    let mut second = run(case);
    if first.has(expected)
        && first.run.judgement.record.journal == second.run.judgement.record.journal
        && second.has(expected)
    {
        return Ok(first);
    }
    for _ in 0..REPETITIONS_MAX {
        if let Some(difference) = first.excerpt().first_difference(&second.excerpt()) {
            return Err(format!("Two runs of seed {} first differed here:\n\n{difference}", case.test.seed));
        }
        second = run(case);
    }
    Err(format!(
        "Later runs of seed {} had the same messages as each other, but not all the same result as the first.",
        case.test.seed
    ))
}

fn smallest(failed: &AnalyzedRun) -> Option<(Case, Results)> {
    let failure = Failure::of(&failed.results)?;
    let mut reproducer =
        SingleAttempt { executor: Simulator::default(), scratch: Store::at(env::temp_dir()) };
    let shrunk = Shrinker::new(&mut reproducer, failure, SMALLER_MAX).shrink(&failed.case, |_, _| {});
    shrunk.ok().flatten().map(|shrunk| (shrunk.case, shrunk.results))
}

impl Transcribed {
    fn run<P: Protocol<O>, O: Operation>(setup: &Setup<P, O>, case: &Case) -> Self {
        let transcript = Transcript::default();
        let mut case = case.clone();
        case.test.system = SystemUnderTest::of(Simulated(Embedded(setup.transcribed(transcript.clone()))));
        let options = SimRunOptions::recording(Recording::Events);
        let run =
            with_default(LogCapture(transcript.clone()), || SimRun::run(&case, &options, &mut NoProgress));
        Self { run, lines: transcript.take_lines() }
    }

    /// Sentences are not compared, because they may contain the `Debug` output of a `HashMap`.
    fn has(&self, expected: &Results) -> bool {
        let results = &self.run.judgement.results;
        results.verdict == expected.verdict && results.cause == expected.cause && results.ops == expected.ops
    }

    fn excerpt(&self) -> Excerpt<'_> {
        Excerpt { lines: &self.lines, began_ns: self.run.judgement.results.began_ns.unwrap_or_default() }
    }

    fn story(&self, repeat: &str) -> String {
        let results = &self.run.judgement.results;
        let mut text = match &results.story {
            Some(story) => format!("{story}{}", self.excerpt().around(story)),
            None => results.reason.clone().unwrap_or_default(),
        };
        text.push_str(&format!("\n  repeat      {repeat}\n"));
        if let Some(directory) = self.keep() {
            text.push_str(&format!("  report      {}\n", directory.report().display()));
            text.push_str(&format!("  transcript  {}\n", transcript_path(&directory).display()));
        }
        text
    }

    /// Writes the run beside the compiled tests. The verdict does not depend on it.
    fn keep(&self) -> Option<RunDirectory> {
        let program = env::current_exe().ok()?;
        let target = program.ancestors().find(|path| path.ends_with("deps"))?.parent()?.parent()?;
        let directory = self.run.keep(&Store::at(target.join("tribunal"))).ok()?;
        fs::write(transcript_path(&directory), self.excerpt().whole()).ok()?;
        Some(directory)
    }
}

fn transcript_path(directory: &RunDirectory) -> PathBuf {
    directory.path().join("transcript.log")
}
