//! Marks the cells of a search that this machine cannot run, for example for lack of user namespaces or FUSE.

use std::collections::BTreeMap;
use std::io;

use engine::config::test::WorldKind;
use trials::{Registry, RunOptions};

use crate::plan::Cell;

/// Who has chosen the faults of a search.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Faults {
    Default,
    /// The user has named them, so none may be left out.
    Named,
}

/// All that the check of a case depends on. A check starts processes, so it is made once for each of these.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Needs {
    is_real: bool,
    disks: bool,
    clocks: bool,
}

/// Sets the obstacle of each of the `cells` of one search. Fails if no world is left in which the search
/// can do what it was asked to.
pub(crate) fn fit(cells: &mut [Cell], faults: Faults, registry: &Registry) -> io::Result<()> {
    let system = registry.installed(&cells[0].settings.system).map_err(io::Error::other)?;
    let mut obstacles = BTreeMap::new();
    for cell in cells.iter_mut() {
        // The plan reports wrong settings, with their line.
        let template = cell.settings.template_of(system.clone()).ok();
        let Some(case) = template.and_then(|template| template.case(0, 0).ok()) else { continue };
        let needs = Needs {
            is_real: case.test.world == WorldKind::Real,
            disks: case.schedule.needs_disks(),
            clocks: case.schedule.needs_clocks(),
        };
        let check = || trials::check(&[case], RunOptions::SILENT).err().map(|error| error.to_string());
        cell.obstacle.clone_from(obstacles.entry(needs).or_insert_with(check));
    }
    if faults == Faults::Named {
        for world in cells.chunk_by_mut(|left, right| left.settings.world == right.settings.world) {
            let obstacle = world.iter().find_map(|cell| cell.obstacle.clone());
            world.iter_mut().for_each(|cell| cell.obstacle.clone_from(&obstacle));
        }
    }
    match &cells[0].obstacle {
        Some(obstacle) if cells.iter().all(|cell| cell.obstacle.is_some()) => {
            Err(io::Error::other(obstacle.clone()))
        }
        Some(_) | None => Ok(()),
    }
}
