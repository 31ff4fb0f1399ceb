//! The test commands that have failed, each with its output and with the faults while it ran.

use histories::{Anomaly, AnomalyKind, plain};
use record::Moment;

use super::escaped;
use crate::run::Run;
use crate::test_commands::{Execution, Outcome};

pub(super) fn html(run: &Run) -> String {
    let failure = |anomaly: &Anomaly| {
        run.failed_execution(anomaly.key.as_ref()?, Moment::after_begin(anomaly.at_ns.unwrap_or(0)))
    };
    let failed = run.results.anomalies.iter().filter(|anomaly| anomaly.kind == AnomalyKind::FailedAssertion);
    failed.filter_map(failure).map(|execution| section(run, &execution)).collect()
}

fn section(run: &Run, execution: &Execution) -> String {
    let Execution { node, name, begin, end, outcome: Outcome::Failed { output } } = execution else {
        return String::new();
    };
    let faults = run.results.applied_faults().filter(|fault| execution.overlaps(fault));
    let faults: String = faults.map(|fault| format!("<li>{}</li>\n", escaped(&fault.sentence()))).collect();
    let faults = if faults.is_empty() {
        "with no fault.</p>\n".to_owned()
    } else {
        format!("with these faults:</p>\n<ul>\n{faults}</ul>\n")
    };
    let output =
        Vec::from_iter(output.lines().map(|line| escaped(&plain(&line.replace('\t', "    "))))).join("\n");
    let name = escaped(name);
    let node = escaped(node);
    format!(
        "<section class=\"command\">\n<h2>The output of <code>{name}</code></h2>\n<p>It ran on {node} from {begin} to {end}, {faults}\
         <pre>{output}</pre>\n</section>\n"
    )
}
