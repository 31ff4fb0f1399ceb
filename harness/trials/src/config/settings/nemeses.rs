//! The nemeses that `--nemesis` and `--without` give, and what `all` leaves out.
//!
//! `all` is every family that the system promises to survive, and that its world and this machine can inject.

use engine::config::test::{Execution, SystemUnderTest};
use nemesis_policy::profile::SelectionError;
use nemesis_policy::{FaultFamily, KILL_CALLERS, Nemesis, OUTAGE, Roster, Selection, listed};
use record::text::quantity::Count;

use super::{Settings, SettingsError};
use crate::runner::executors::{RunOptions, runner};

impl Settings {
    /// Whether `all` is among its nemeses.
    pub fn has_all(&self) -> bool {
        self.nemesis.split(',').any(|name| name.trim() == Selection::ALL)
    }

    /// Whether `--without` leaves this `family` out.
    pub fn excludes(&self, family: FaultFamily) -> bool {
        self.without.is_some_and(|without| without.contains(family))
    }

    /// Adds to `--without` the families of `all` that this machine cannot inject into `system`. Returns a sentence for each reason. A
    /// family that is also named stays, so that the run is refused.
    ///
    /// The process must have only one thread.
    pub fn fit_to_machine(&mut self, system: &SystemUnderTest) -> Vec<String> {
        let execution = Execution::of(self.world, &**system);
        if !self.has_all() || self.schedule.is_some() {
            return Vec::new();
        }
        let Ok(runner) = runner(execution, RunOptions::SILENT) else { return Vec::new() };
        let named = Selection::read(&self.nemesis, FaultFamily::ALL, &[]).unwrap_or_default();
        let all = self.nemeses(system, execution).unwrap_or_default();
        let mut sentences = Vec::new();
        for (families, reason) in runner.missing_families() {
            let is_optional = |family: &FaultFamily| all.has_family(*family) && !named.has_family(*family);
            let lacking = Vec::from_iter(families.iter().copied().filter(is_optional));
            if !lacking.is_empty() {
                sentences.push(format!("this machine cannot inject {}: {reason}", listed(&lacking)));
                lacking.into_iter().for_each(|family| self.without.get_or_insert_default().insert(family));
            }
        }
        sentences
    }

    pub(super) fn nemeses(
        &self,
        system: &SystemUnderTest,
        execution: Execution,
    ) -> Result<Selection, SettingsError> {
        let roster = self.roster(system);
        let possible = execution.fault_families(&**system);
        let in_all =
            Vec::from_iter(possible.iter().copied().filter(|family| roster.is_sensitive_to(*family)));
        let named = Selection::read(&self.nemesis, &possible, &in_all).map_err(|error| match error {
            SelectionError::NotHere(name) => SettingsError::new("nemesis", &refusal(name, system)),
            SelectionError::Unknown(_) | SelectionError::NoneBesideOthers => {
                SettingsError::new("nemesis", &error)
            }
        })?;
        // An outage need not be a crash.
        let mut others = named.nemeses().iter().filter(|nemesis| nemesis.name != OUTAGE);
        if let Some(Nemesis { name, .. }) = others.find(|nemesis| !roster.allows(nemesis.family)) {
            let reason = format!(
                "nemesis {name:?} cannot be applied to {system}: `crashes` lets none of its nodes crash"
            );
            return Err(SettingsError::new("nemesis", &reason));
        }
        if named.has(KILL_CALLERS) && !execution.has_snapshots() {
            return Err(SettingsError::new("nemesis", &needs_simulated_manifest(KILL_CALLERS)));
        }
        let nemeses =
            Selection::of(named.nemeses().iter().copied().filter(|nemesis| !self.excludes(nemesis.family)));
        if nemeses.is_empty() && !named.is_empty() {
            let reason = format!("--without leaves no fault of --nemesis {}", self.nemesis);
            return Err(SettingsError::new("without", &reason));
        }
        Ok(nemeses)
    }

    /// A sentence for each reason for which `all` leaves out families that `system` could get elsewhere. It does not mention changes of
    /// members, actions and upgrades that the system does not have.
    pub(super) fn left_out(&self, system: &SystemUnderTest, nemeses: &Selection) -> Vec<String> {
        if !self.has_all() || self.schedule.is_some() {
            return Vec::new();
        }
        let roster = self.roster(system);
        let here = Execution::of(self.world, &**system).fault_families(&**system);
        let [real, simulated] =
            [Execution::Lab, Execution::Traced].map(|world| world.fault_families(&**system));
        let mut groups: Vec<(&str, Vec<FaultFamily>)> = Vec::new();
        for family in FaultFamily::ALL.iter().copied().filter(|family| !nemeses.has_family(*family)) {
            let reason = if !real.contains(&family) && !simulated.contains(&family) {
                continue;
            } else if !roster.allows(family) {
                ", because `crashes` lets no node crash"
            } else if !roster.is_sensitive_to(family) {
                ", because no node recovers from a disk"
            } else if here.contains(&family) {
                ""
            } else if real.contains(&family) {
                ", which needs --world real"
            } else {
                ", which needs --world sim"
            };
            match groups.iter_mut().find(|(known, _)| *known == reason) {
                Some((_, families)) => families.push(family),
                None => groups.push((reason, vec![family])),
            }
        }
        groups
            .iter()
            .map(|(reason, families)| format!("`all` leaves out {}{reason}", listed(families)))
            .collect()
    }

    fn roster(&self, system: &SystemUnderTest) -> Roster {
        system.roster(self.nodes.map_or(system.claims().servers_default, Count::size))
    }
}

/// Why `system` cannot get the nemesis called `name`.
fn refusal(name: &str, system: &SystemUnderTest) -> String {
    let family = name.parse::<Selection>().expect("the catalogue has it").nemeses()[0].family;
    if Execution::Lab.fault_families(&**system).contains(&family) {
        return format!("nemesis {name:?} cannot be simulated for {system}; use --world real");
    }
    let lack = match family {
        FaultFamily::Stall => return needs_simulated_manifest(name),
        FaultFamily::Action => "it has no `actions`",
        FaultFamily::Connection => "its programs open no connections",
        FaultFamily::Upgrade => "it has no `upgrade`",
        _ => "its members do not change",
    };
    let advice = if system.manifest().is_some() { "; see: tribunal help operate" } else { "" };
    format!("nemesis {name:?} cannot be applied to {system}: {lack}{advice}")
}

fn needs_simulated_manifest(name: &str) -> String {
    format!("nemesis {name:?} needs --world sim, and a system with a manifest")
}
