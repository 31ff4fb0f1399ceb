//! Performs each action, change of the members and upgrade of a tried system once.

use std::io;
use std::time::Duration;

use contract::{BrokenProgram, World};
use nemesis_policy::{
    Episode, Fault, FaultId, OperatorNews, Plan, Reconfiguration, Rollout, Roster, Triggers, Verification,
};
use real_world::world::RealWorld;

use super::row;

const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A fault and its undoing have up to four tasks, each of which may take as long as a recovery.
const RECOVERIES_MAX: u32 = 4;

/// A row for each. A task that fails ends the trial, because the system may be left without a quorum.
pub(super) fn perform_each(world: &mut RealWorld, recovery: Duration) -> io::Result<String> {
    let roster = world.cluster().roster().clone();
    let mut rows = String::new();
    for (id, fault) in (1..).map(FaultId).zip(faults(&roster)) {
        let target = fault.target_default();
        let episode = Episode {
            id,
            from: Duration::ZERO,
            until: Duration::ZERO,
            fault,
            target,
            seed: id.0,
            triggers: Triggers::default(),
        };
        let begin = world.now();
        // A new primary may not have been elected yet.
        let mut plan = nemesis_policy::resolve(&episode, &roster, &world.cluster().cluster_state(), None);
        while plan.is_err() && world.now() < begin + recovery {
            pause(world)?;
            plan = nemesis_policy::resolve(&episode, &roster, &world.cluster().cluster_state(), None);
        }
        let outcome = match plan {
            Ok(plan) => {
                perform(id, &plan, world, begin + RECOVERIES_MAX * recovery)
                    .map_err(|error| failure(fault, error))?;
                let nodes = Vec::from_iter(plan.nodes.iter().map(ToString::to_string)).join(" and ");
                format!("on {nodes} succeeded in {:.1} s", (world.now() - begin).as_secs_f64())
            }
            Err(why) => format!("was not tried: {why}"),
        };
        rows += &row("operator", &format!("{fault} {outcome}"));
    }
    Ok(rows)
}

/// One fault for each command of the manifest. The upgrade comes last, because it cannot be undone.
fn faults(roster: &Roster) -> Vec<Fault> {
    let fits = |fault: &Fault| fault.fits(&fault.target_default(), roster).is_ok();
    let actions = roster.runbook.actions.iter().map(|action| Fault::Action(Some(action.name)));
    let changes = [Reconfiguration::Grow, Reconfiguration::Wipe].map(Fault::Membership);
    let changes = roster.runbook.membership.iter().flat_map(|_| changes);
    let upgrades = [Rollout::Rolling, Rollout::Downgrade].map(Fault::Upgrade);
    actions.chain(changes).chain(upgrades).filter(fits).collect()
}

fn perform(
    id: FaultId,
    Plan { action, .. }: &Plan,
    world: &mut RealWorld,
    deadline: Duration,
) -> io::Result<()> {
    world.cluster().inject(id, action)?;
    let mut is_active = true;
    loop {
        let is_done = !matches!(world.cluster().verify(id, action), Verification::NotYet(_));
        if is_active && (is_done || deadline <= world.now()) {
            world.cluster().heal(id, action)?;
            is_active = false;
        }
        let OperatorNews { outcomes, unfinished, .. } = world.cluster().operate()?;
        if let Some(why) = outcomes.into_iter().find_map(|(_, outcome)| outcome.err()) {
            return Err(BrokenProgram::error(why));
        }
        match unfinished {
            None if !is_active => return Ok(()),
            Some(stuck) if deadline <= world.now() => {
                let why = stuck.failure.as_deref().unwrap_or("it was not ready");
                return Err(BrokenProgram::error(format!(
                    "{} did not complete the task {}: {why}",
                    stuck.node, stuck.task
                )));
            }
            Some(_) | None => pause(world)?,
        }
    }
}

fn pause(world: &mut RealWorld) -> io::Result<()> {
    world.wait(world.now() + POLL_INTERVAL);
    world.check_running()
}

fn failure(fault: Fault, error: io::Error) -> io::Error {
    if BrokenProgram::caused(&error) {
        BrokenProgram::error(format!("{fault} failed: {error}"))
    } else {
        error
    }
}
