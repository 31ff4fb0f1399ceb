//! What usually fixes a failure, judging by what was lost.

use disks::{CallKind, OperationKind, RecordedCall};
use nemesis_policy::disk::{NameChange, PowerLoss};
use record::crash_test::FailureKind;

use crate::point::PowerCut;

/// Advice for a failure that needs the losses of `cut`, which `loss` describes.
pub(crate) fn advice(kind: FailureKind, cut: &PowerCut, loss: &PowerLoss) -> String {
    let is_lost_write = kind == FailureKind::LostWrite;
    if cut.is_clean_exit() {
        let rest = "; if the workload removes this on purpose, print the deletion with --lines map, or pass --promise opens";
        let rest = if is_lost_write { rest } else { "" };
        return format!(
            "the workload ended normally and all its writes arrived, so no fsync can fix this{rest}"
        );
    }
    let Some((_, first)) = cut.lost().next() else {
        let rest = if is_lost_write {
            "write and fsync the data before it is acknowledged, and never remove the only copy"
        } else {
            "make the update atomic, or let the recovery complete it"
        };
        return format!("all completed writes arrived, so killing the program here does the same; {rest}");
    };
    let path = &first.path;
    let renamed_from = loss.files.iter().find_map(|file| file.renamed_from.as_ref());
    let syncs_it =
        |call: &RecordedCall| call.kind == CallKind::SyncAll || (call.kind.is_sync() && call.path == **path);
    let is_being_synced = cut.point.in_flight().is_some_and(syncs_it);
    let is_never_synced = !cut.point.calls.iter().any(syncs_it);
    match (&first.kind, renamed_from) {
        (OperationKind::Name(change), _) => {
            let verb = match change {
                NameChange::Create | NameChange::Link => "creating",
                NameChange::Rename { .. } => "renaming a file to",
                NameChange::Exchange { .. } => "exchanging",
                NameChange::Unlink => "removing",
            };
            format!("fsync the directory after {verb} `{path}`, before anything relies on that")
        }
        (_, Some(from)) => format!("fsync `{from}` before renaming it"),
        (_, None) if is_lost_write && !is_being_synced => {
            format!(
                "fsync `{path}` before a commit is acknowledged, and before another copy of the data is removed"
            )
        }
        (_, None) if is_never_synced => format!("fsync `{path}` before anything relies on its contents"),
        (_, None) => format!(
            "unsynced changes of `{path}` can arrive in any order and in part; order them with an fsync, or let the recovery cope with that"
        ),
    }
}
