//! Describes a group of failures, and keeps the state of its example with a script that checks it again.

mod script;

use std::io;
use std::path::{Path, PathBuf};

use disks::{CallKind, ROOT, RecordedCall};
use histories::plain;
use nemesis_policy::disk::{Call, FileLoss, FileOp};
use record::crash_test::{Crash, Ext4Search, Failure};
use record::store::files;
use record::text::quoting::shell;

use crate::acknowledgements::NextCommit;
use crate::advice::advice;
use crate::checker::Checker;
use crate::findings::{Example, Group};
use crate::point::{CrashPoint, PowerCut};
use crate::printed::Printed;
use crate::sandbox::capture::excerpt;
use crate::workload::save_output;
use crate::{Settings, trace};

/// How many of the last lines of standard error the results have. The failure's directory has more.
const STDERR_LINES_MAX: usize = 10;

/// Keeps the example of `group` in `failure-NUMBER` within the directory of the `run`.
pub(crate) fn keep(
    group: &Group,
    number: usize,
    ext4: Ext4Search,
    run: &Path,
    settings: &Settings,
    checker: &Checker<'_>,
) -> io::Result<Failure> {
    let Checker { baseline, printed, .. } = checker;
    let Example { counterexample: example, essential, .. } = &group.example;
    let acknowledged = example.cut.point.acknowledged;
    let explain = |next| baseline.acknowledgements.explain(&example.execution.stdout, acknowledged, next);
    let needs_strict_reading =
        example.execution.exit.is_success() && explain(NextCommit::MayHaveBegun).is_none();
    let next = if needs_strict_reading { NextCommit::NotBegun } else { NextCommit::MayHaveBegun };

    let name = PathBuf::from(format!("failure-{number}"));
    let directory = run.join(&name);
    example.cut.state().export(ROOT, &directory.join("data"))?;
    files::write(&directory.join("acknowledged"), printed.text(0..acknowledged))?;
    script::write(&directory, example, next, settings, baseline)?;
    save_output("check", &example.execution, &directory)?;

    let sentence = if example.execution.exit.is_success() {
        explain(next).expect("its output has failed").sentence
    } else {
        format!("the check {}", example.execution.summary_beyond(&baseline.usual_stderr))
    };
    let last = crash(&example.cut, essential, printed);
    let mut advice = plain(&advice(example.kind, essential, last.essential_loss()));
    if acknowledged == 0 && 0 < printed.len() && settings.setup.is_none() && settings.initial.is_none() {
        advice +=
            ". Nothing had been acknowledged yet: --setup leaves the creation of the files out of the test";
    }
    let first = example.cut.point.recovers_from.as_deref().map(|cut| crash(cut, cut, printed));
    let mut stderr: Vec<String> = example
        .execution
        .stderr
        .trim_ascii_end()
        .split_inclusive(|byte| *byte == b'\n')
        .map(<[u8]>::trim_ascii_end)
        .rev()
        .take(STDERR_LINES_MAX)
        .map(excerpt)
        .collect();
    stderr.reverse();
    Ok(Failure {
        kind: example.kind,
        sentence,
        advice,
        count: group.count,
        acknowledged: acknowledged as u64,
        crashes: first.into_iter().chain([last]).collect(),
        is_minimal: group.example.is_minimal,
        ext4,
        stderr,
        directory: name.join("data"),
        command: format!("sh {}", shell(directory.join("check.sh"))),
    })
}

fn crash(cut: &PowerCut, essential: &PowerCut, printed: &Printed) -> Crash {
    let mut loss = cut.unsynced.describe(&cut.choice);
    loss.in_flight = cut.point.in_flight().and_then(call).into_iter().collect();
    if cut.lost().next().is_none() {
        loss.files.extend(unfinished_write(&cut.point));
    }
    Crash {
        after_operation: cut.point.completed as u64,
        in_flight: cut.point.in_flight().map(|call| plain(&call.to_string())),
        lost_operations: cut.lost().count() as u64,
        loss,
        essential: (essential.choice != cut.choice).then(|| essential.unsynced.describe(&essential.choice)),
        trace: trace::before(cut, essential, printed),
    }
}

/// The write in flight, which is all that is missing if every completed operation has arrived.
fn unfinished_write(point: &CrashPoint) -> Option<FileLoss> {
    let RecordedCall { kind: CallKind::Write { file, range }, path, .. } = point.in_flight()? else {
        return None;
    };
    let length = point.volume.length(*file).ok()?;
    Some(FileLoss {
        path: path.clone(),
        length_before: length.max(range.end),
        length_after: length,
        lost: vec![range.clone()],
        ..FileLoss::default()
    })
}

/// The call as the description of a power loss names it, if it does.
fn call(RecordedCall { kind, path, .. }: &RecordedCall) -> Option<Call> {
    match kind {
        CallKind::Write { range, .. } => {
            Some(Call { op: FileOp::Write, path: path.clone(), range: Some(range.clone()) })
        }
        CallKind::Rename { to } => Some(Call { op: FileOp::Rename, path: to.clone(), range: None }),
        CallKind::Fsync | CallKind::Fdatasync | CallKind::SyncRange { .. } => {
            Some(Call { op: FileOp::Sync, path: path.clone(), range: None })
        }
        CallKind::Create
        | CallKind::Unlink
        | CallKind::Truncate { .. }
        | CallKind::Allocate { .. }
        | CallKind::SetAttributes
        | CallKind::SyncAll => None,
    }
}
