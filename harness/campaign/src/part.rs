//! The parts of a plan that get time and a verdict each: a cell, or all cells of the search of a system.

use engine::config::test::WorldKind;
use record::aggregate::shard::{Counts, Shard};
use record::aggregate::tally::Thresholds;

use crate::plan::{Cell, Plan};
use crate::search::Search;

#[derive(Debug, Clone)]
pub(crate) enum Part {
    Cell(usize),
    Search(Search),
}

impl Part {
    /// Those of `plan`, after the runs of `shard`.
    pub(crate) fn all(plan: &Plan, shard: &Shard) -> Vec<Self> {
        let cells = plan.goals.cells.iter().enumerate().filter(|(_, cell)| !cell.is_of_search);
        let cells = cells.map(|(index, _)| Self::Cell(index));
        cells.chain(Search::all(plan, shard).into_iter().map(Self::Search)).collect()
    }

    /// The indexes of the cells whose runs count. There is at least one.
    pub(crate) fn cells(&self, plan: &Plan) -> Vec<usize> {
        match self {
            Self::Cell(cell) => vec![*cell],
            Self::Search(search) => search.counted_cells(plan),
        }
    }

    /// A cell that has its system and its world.
    pub(crate) fn first_cell<'a>(&self, plan: &'a Plan) -> &'a Cell {
        match self {
            Self::Cell(cell) => &plan.goals.cells[*cell],
            Self::Search(search) => &plan.goals.cells[search.cells[0]],
        }
    }

    pub(crate) fn name(&self, plan: &Plan) -> String {
        let first = self.first_cell(plan);
        match self {
            Self::Cell(_) => first.name(),
            Self::Search(search)
                if search.other_world.is_empty() && first.settings.world == WorldKind::Real =>
            {
                format!("search of {} with real runs", first.system)
            }
            Self::Search(_) => format!("search of {}", first.system),
        }
    }

    pub(crate) fn counts(&self, plan: &Plan, shard: &Shard) -> Counts {
        let mut sum = Counts::default();
        self.cells(plan).into_iter().for_each(|cell| sum.merge(&shard.cells[cell]));
        sum
    }

    /// Its share of the time.
    pub(crate) fn weight(&self, plan: &Plan) -> f64 {
        match self {
            Self::Cell(cell) => plan.goals.cells[*cell].weight,
            Self::Search(search) => search.cells.iter().map(|cell| plan.goals.cells[*cell].weight).sum(),
        }
    }

    pub(crate) const fn thresholds(&self, plan: &Plan) -> Thresholds {
        match self {
            Self::Cell(_) if plan.goals.is_series => Thresholds::SERIES,
            Self::Cell(_) => Thresholds::CAMPAIGN,
            Self::Search(_) => Thresholds::SEARCH,
        }
    }
}
