//! The story of a run as JSON, for scripts and coding agents.

use std::collections::BTreeSet;
use std::path::Path;

use engine::judge::operation_json::operation_json;
use histories::journal::Index;
use record::store::RunDirectory;
use record::text::quoting::shell;
use record::{OperationNaming, Story};
use report::Run;
use serde_json::{Value, json};

use crate::cli::output::next_steps;

/// What happened in the `run` in `directory`, what proves it, and what to do next.
pub(super) fn of(directory: &Path, run: &Run, story: &Story) -> Value {
    let results = &run.results;
    let proof: BTreeSet<Index> =
        story.findings.iter().flat_map(|finding| finding.ops.iter().copied()).collect();
    let operations = run.history.operations().iter().filter(|operation| proof.contains(&operation.index));
    let naming = if RunDirectory::open(directory).workload().is_dir() {
        OperationNaming::Key
    } else {
        OperationNaming::Function
    };
    json!({
        "run": directory,
        "verdict": results.verdict,
        "cause": results.cause,
        "reason": results.reason,
        "system": results.system,
        "workload": results.workload,
        "nemesis": results.nemesis,
        "flaw": results.flaw,
        "seed": results.seed,
        "story": story,
        "operations": operations.map(|operation| operation_json(&run.history, &operation, naming)).collect::<Vec<Value>>(),
        "faults": results.faults,
        "suspects": run.clues().suspects(),
        "path": run.clues().path,
        "calls": run.clues().calls,
        "comparison": run.clues().comparison,
        "messages": run.clues().marked.iter().filter_map(|line| run.messages.get(*line)).collect::<Vec<_>>(),
        "next": {
            "replay": next_steps::replay(directory),
            "shrink": format!("tribunal shrink {}", shell(directory)),
            "report": directory.join("report.html"),
        },
    })
}
