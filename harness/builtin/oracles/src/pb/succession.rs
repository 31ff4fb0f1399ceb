//! Which view followed which: the view service announces views, and the servers enter them.

use std::collections::{BTreeMap, BTreeSet};

use contract::oracle::Findings;
use histories::AnomalyKind;
use replication::NodeId;
use systems::pb::event::Acknowledgement;
use systems::pb::{Member, View, ViewNumber};

use crate::instance::Instance;
use crate::view_changes::ViewChanges;

/// All views so far.
#[derive(Debug, Clone)]
pub(super) struct Succession {
    announced: Vec<Announced>,
    pub(super) view_changes: ViewChanges<ViewNumber>,
    /// The last view that each server entered, and the instance that did.
    entered: BTreeMap<NodeId, (Instance, ViewNumber)>,
    /// Backups that have received the whole state, with the view in which they did.
    pub(super) synchronised: BTreeSet<(ViewNumber, Instance)>,
}

#[derive(Debug, Clone)]
struct Announced {
    view: View,
    acknowledgement: Acknowledgement,
}

impl Succession {
    pub(super) const fn new() -> Self {
        Self {
            announced: Vec::new(),
            view_changes: ViewChanges::new("views", 0),
            entered: BTreeMap::new(),
            synchronised: BTreeSet::new(),
        }
    }

    /// The view service announced a new view.
    pub(super) fn announce(&mut self, view: &View, findings: &mut Findings) {
        if self.entered.is_empty() && view.number == ViewNumber::FIRST {
            // If it had logged a first view before, it died before that was durable.
            self.announced.clear();
        }
        if let Some(former) = self.announced.last()
            && let Err((kind, problem)) = may_follow(former, view)
        {
            let sentence =
                format!("the view service announced view {view} after view {}: {problem}", former.view);
            findings.add(kind, members(view).chain(members(&former.view)), sentence);
        }
        self.view_changes.start(findings.now(), view.number);
        self.announced.push(Announced { view: view.clone(), acknowledgement: Acknowledgement::Pending });
    }

    /// The view service restarted with `view` on its disk. Its log may have one view more than its disk, or lack the last views and the
    /// acknowledgement before them.
    pub(super) fn recover(&mut self, view: &View, acknowledgement: Acknowledgement, findings: &mut Findings) {
        if self.contradicted_by(view).is_some_and(|last| !self.was_entered(last)) {
            self.announced.pop();
        }
        if let Some(last) = self.contradicted_by(view)
            && self.was_entered(last)
        {
            self.acknowledge(last, findings);
        }
        if self.announced.last().is_none_or(|last| last.view != *view) {
            self.announce(view, findings);
        }
        let known = self.announced.last().map(|last| last.acknowledgement);
        if acknowledgement == Acknowledgement::Given && known == Some(Acknowledgement::Pending) {
            self.acknowledge(view.number, findings);
        }
    }

    /// The primary of the newest view has acknowledged it.
    pub(super) fn acknowledge(&mut self, number: ViewNumber, findings: &mut Findings) {
        let Some(announced) = self.announced.last_mut().filter(|last| last.view.number == number) else {
            return;
        };
        announced.acknowledgement = Acknowledgement::Given;
        let view = &announced.view;
        if let Some(backup) = view.backup.map(instance)
            && !self.synchronised.contains(&(number, backup))
        {
            let sentence = format!(
                "the view service considered view {view} acknowledged before the backup {} had received the whole state",
                backup.node
            );
            findings.add(AnomalyKind::BrokenSuccession, members(view), sentence);
        }
    }

    pub(super) fn enter(&mut self, server: Instance, view: &View, findings: &mut Findings) {
        let node = server.node;
        if let Some((former, latest)) = self.entered.insert(node, (server, view.number)) {
            let is_back = former != server && latest == view.number;
            if view.number <= latest && !is_back {
                let sentence =
                    format!("{node} entered view {view} although it had entered view {latest} before");
                findings.add(AnomalyKind::ViewRegressed, members(view).chain([node]), sentence);
            }
        }
        if let Some(announced) = self.find(view.number).filter(|announced| announced.view != *view) {
            let sentence = format!(
                "{node} entered view {view}, but the view service had announced {} with that number",
                announced.view
            );
            findings.add(
                AnomalyKind::ViewRegressed,
                members(view).chain(members(&announced.view)).chain([node]),
                sentence,
            );
        }
    }

    /// The backup of a view, if it has one.
    pub(super) fn backup(&self, number: ViewNumber) -> Option<Instance> {
        self.find(number)?.view.backup.map(instance)
    }

    /// The number of the last announced view, unless `view` is that one or may follow it.
    fn contradicted_by(&self, view: &View) -> Option<ViewNumber> {
        let last = self.announced.last()?;
        (last.view != *view && may_follow(last, view).is_err()).then_some(last.view.number)
    }

    /// Whether any server was told of this view.
    fn was_entered(&self, number: ViewNumber) -> bool {
        self.entered.values().any(|(_, entered)| number <= *entered)
    }

    fn find(&self, number: ViewNumber) -> Option<&Announced> {
        self.announced.iter().rev().find(|announced| announced.view.number == number)
    }
}

const fn instance(Member { node, incarnation }: Member) -> Instance {
    Instance { node, incarnation }
}

/// Whether the view service may announce `next` after `former`.
fn may_follow(former: &Announced, next: &View) -> Result<(), (AnomalyKind, &'static str)> {
    let Announced { view, acknowledgement } = former;
    if next.number <= view.number {
        return Err((AnomalyKind::ViewRegressed, "the number of a new view must be higher"));
    }
    let keeps_primary = next.primary == view.primary;
    let problem = if !keeps_primary && view.backup != Some(next.primary) {
        "the new primary was neither primary nor backup before"
    } else if *acknowledgement == Acknowledgement::Given {
        return Ok(());
    } else if !keeps_primary {
        "the former view was never acknowledged, so its backup may lack the state and must not take over"
    } else if next.backup.is_some() {
        "the former view was never acknowledged, so the new one may only remove its backup"
    } else {
        return Ok(());
    };
    Err((AnomalyKind::BrokenSuccession, problem))
}

/// The primary and the backup of `view`.
fn members(view: &View) -> impl Iterator<Item = NodeId> {
    [view.primary].into_iter().chain(view.backup).map(|server| instance(server).node)
}
