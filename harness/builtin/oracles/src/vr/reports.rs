//! In a view change each replica reports its log to the new primary (DOVIEWCHANGE), which starts with the newest one (I11).

use histories::AnomalyKind;
use replication::NodeId;
use systems::vr::{Report, View};

use super::VrOracle;
use super::logs::LogEnd;

/// Maximum number of views to remember; the latest ones are kept.
const VIEWS_MAX: usize = 1 << 10;

impl VrOracle {
    /// `node` reported its log to the primary of `view`.
    pub(super) fn report(&mut self, node: NodeId, view: View, report: Report) {
        self.take_part(node, "reported its log");
        self.views.reach(node, view, "reported its log to", &mut self.findings);
        self.elections.vote(view, node);
        let Report { log_view, op, commit, .. } = report;
        if view <= log_view {
            let sentence =
                format!("{node} reported to view {view} a log of view {log_view}, which is not earlier");
            self.findings.add(AnomalyKind::OutOfTurn, [node], sentence);
        } else if op < commit {
            let sentence = format!(
                "{node} reported to view {view} that slot {commit} is committed although its log ends at slot {op}"
            );
            self.findings.add(AnomalyKind::OutOfTurn, [node], sentence);
        }
        let reported = LogEnd { view: log_view, slot: op };
        if let Some(actual) = self.logs.end(node).filter(|actual| *actual != reported) {
            let sentence = format!(
                "{node} reported to view {view} that its log ends at {reported}, but it ends at {actual}"
            );
            self.findings.add(AnomalyKind::Forgotten, [node], sentence);
        }
        self.reports.entry(view).or_default().insert(node, report);
        if VIEWS_MAX < self.reports.len() {
            self.reports.pop_first();
        }
    }

    /// `node` starts `view` with the log of `from`, which it chose by these reports.
    pub(super) fn choose_log(
        &mut self,
        node: NodeId,
        view: View,
        reports: &[(NodeId, Report)],
        from: NodeId,
    ) {
        self.act_as_primary(node, view);
        let Some(sent) = self.reports.get(&view) else { return };
        let end = |report: &Report| LogEnd { view: report.log_view, slot: report.op };
        let invented = reports.iter().find(|(sender, report)| sent.get(sender).map(end) != Some(end(report)));
        let chosen = reports.iter().find(|(sender, _)| *sender == from);
        let newest = reports.iter().max_by_key(|(_, report)| end(report));
        let (involved, problem) = if let Some((sender, _)) = invented {
            (vec![node, *sender], format!("by a report that {sender} had not sent"))
        } else if let (Some((_, chosen)), Some((other, newest))) = (chosen, newest)
            && end(chosen) < end(newest)
        {
            let chosen = end(chosen);
            let newest = end(newest);
            let problem = format!(
                "with the log of {from}, which ends at {chosen}, although {other} had reported a newer one, which ends at {newest}"
            );
            (vec![node, from, *other], problem)
        } else {
            return;
        };
        self.findings.add(
            AnomalyKind::BrokenSuccession,
            involved,
            format!("{node} started view {view} {problem}"),
        );
    }
}
