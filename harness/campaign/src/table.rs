//! A table as text or Markdown, and the runs of a campaign as one: systems down, workloads across. A search has a row for
//! each set of faults.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::once;

use engine::config::test::WorldKind;
use histories::plain;
use record::aggregate::shard::{Counts, Shard};
use record::aggregate::time_use::TimeUse;
use record::text::quoting::{html, markdown};

use crate::flaw_stats::{FlawStats, Runs};
use crate::plan::{Cell, Plan};

/// The widest table for a terminal, in characters.
const WIDTH_MAX: usize = 100;

/// Precedes each column.
const GAP: &str = "  ";

/// Rows of cells. The first row is the head.
pub(crate) struct Table(Vec<Vec<String>>);

impl Table {
    /// The number of runs of each system and workload, and how many of them are not valid. `None` if it would have no rows.
    pub(crate) fn of_runs(plan: &Plan, shard: &Shard) -> Option<Self> {
        let cells = plan.goals.cells.iter().zip(&shard.cells);
        let cells = Vec::from_iter(cells.filter(|(cell, counts)| !cell.is_of_search || 0 < counts.runs));
        let mut sums: BTreeMap<(String, &str), Counts> = BTreeMap::new();
        for (cell, counts) in &cells {
            sums.entry((row(cell), &cell.workload)).or_default().merge(counts);
        }
        let workloads = distinct(cells.iter().map(|(cell, _)| cell.workload.clone()));
        let head = once("runs".to_owned()).chain(workloads.clone()).collect();
        let line = |system: String| {
            let of = |workload: &String| sums.get(&(system.clone(), workload)).map_or_else(String::new, runs);
            once(system.clone()).chain(workloads.iter().map(of)).collect()
        };
        let lines = distinct(cells.iter().map(|(cell, _)| row(cell))).into_iter().map(line);
        (!cells.is_empty()).then(|| Self(once(head).chain(lines).collect()))
    }

    /// One table for each system: how many searches found each of its flaws, and after how many runs. The flaws that are hardest to see for
    /// clients come first.
    pub(crate) fn of_flaws(flaws: &[FlawStats]) -> Vec<Self> {
        let row =
            |FlawStats { flaw, counted_as, searches, found, seen_by_clients: clients, .. }: &FlawStats| {
                let of = |runs: &Runs| format!("{} of {searches}", runs.number());
                let name = counted_as
                    .as_ref()
                    .map_or_else(|| flaw.clone(), |other| format!("{flaw} (counted as {other})"));
                vec![name, of(found), found.to_string(), of(clients), clients.to_string()]
            };
        let table = |system: String| {
            let mut flaws: Vec<&FlawStats> = flaws.iter().filter(|stats| stats.system == system).collect();
            flaws.sort_by_key(|stats| stats.ease());
            let count = FlawStats::count(flaws.iter().copied());
            let name = format!("{system}: {} of {} flaws caught", count.caught, count.all);
            let head = [&name, "found", "runs", "seen by clients", "runs"].map(str::to_owned).to_vec();
            Self(once(head).chain(flaws.into_iter().map(row)).collect())
        };
        distinct(flaws.iter().map(|stats| stats.system.clone())).into_iter().map(table).collect()
    }

    /// A table that is too wide for a terminal is transposed if it then fits. Otherwise its columns continue below.
    pub(crate) fn text(&self) -> String {
        let all = Vec::from_iter(1..self.0[0].len());
        let transposed = self.transposed();
        if self.fits() || all.len() < 2 {
            return self.lines();
        }
        if transposed.fits() {
            return transposed.lines();
        }
        let mut parts = Vec::new();
        let mut rest = &all[..];
        while !rest.is_empty() {
            let count = (2..=rest.len()).take_while(|count| self.part(&rest[..*count]).fits()).last();
            let (columns, later) = rest.split_at(count.unwrap_or(1));
            parts.push(self.part(columns).lines());
            rest = later;
        }
        parts.join("\n")
    }

    pub(crate) fn markdown(&self) -> String {
        let mut lines: Vec<_> =
            self.aligned(markdown).map(|cells| format!("| {} |\n", cells.join(" | "))).collect();
        lines.insert(1, format!("|---|{}\n", "---:|".repeat(self.0[0].len() - 1)));
        lines.concat()
    }

    pub(crate) fn html(&self) -> String {
        let line = |(index, row): (usize, &Vec<String>)| {
            let tag = if index == 0 { "th" } else { "td" };
            let cells = row.iter().map(|cell| format!("<{tag}>{}", html(cell)));
            format!("<tr>{}\n", cells.collect::<String>())
        };
        format!(
            "<div class=\"wide\"><table class=\"counts\">\n{}</table></div>\n",
            self.0.iter().enumerate().map(line).collect::<String>()
        )
    }

    /// For each invariant, assertion and log line, how many runs have reached it.
    pub(crate) fn of_properties(counts: &Counts) -> Option<Self> {
        let head = vec!["reached".to_owned(), format!("runs of {}", counts.runs)];
        let rows = counts.reached.iter().map(|(property, runs)| vec![property.clone(), runs.to_string()]);
        (!counts.reached.is_empty()).then(|| Self(once(head).chain(rows).collect()))
    }

    pub(crate) fn of_time(time: &TimeUse) -> Option<Self> {
        let head = ["time of all workers", "seconds", "share"].map(str::to_owned).to_vec();
        let rows = time.iter().map(|(activity, seconds)| {
            vec![
                activity.in_words().to_owned(),
                format!("{seconds:.1}"),
                format!("{:.0} %", 100.0 * seconds / time.total_s()),
            ]
        });
        (0.0 < time.total_s()).then(|| Self(once(head).chain(rows).collect()))
    }

    fn lines(&self) -> String {
        self.aligned(plain)
            .map(|cells| format!("{GAP}{}", cells.join(GAP)).trim_end().to_owned() + "\n")
            .collect()
    }

    fn fits(&self) -> bool {
        self.lines().lines().all(|line| line.chars().count() <= WIDTH_MAX)
    }

    fn transposed(&self) -> Self {
        let column = |index: usize| self.0.iter().map(|row| row[index].clone()).collect();
        Self((0..self.0[0].len()).map(column).collect())
    }

    /// The first column and these `columns`, without the rows that have nothing in them.
    fn part(&self, columns: &[usize]) -> Self {
        let rows = self.0.iter().filter(|row| columns.iter().any(|column| !row[*column].is_empty()));
        Self(rows.map(|row| once(&0).chain(columns).map(|column| row[*column].clone()).collect()).collect())
    }

    /// The rows with cells as `quote` prepares them, in columns of equal width: the first one to the left and the others to the right.
    fn aligned(&self, quote: fn(&str) -> String) -> impl Iterator<Item = Vec<String>> {
        let width = |column: usize| self.0.iter().map(|row| quote(&row[column]).chars().count()).max();
        let widths: Vec<usize> = (0..self.0[0].len()).filter_map(width).collect();
        let cell = move |(column, cell): (usize, &String)| match (column, widths[column]) {
            (0, width) => format!("{:<width$}", quote(cell)),
            (_, width) => format!("{:>width$}", quote(cell)),
        };
        self.0.iter().map(move |row| row.iter().enumerate().map(&cell).collect())
    }
}

fn row(cell: &Cell) -> String {
    let faults = if cell.is_of_search { format!(" {}", cell.settings.nemesis) } else { String::new() };
    match cell.settings.world {
        WorldKind::Sim => format!("{}{faults}", cell.system),
        WorldKind::Real => format!("{}{faults} (real)", cell.system),
    }
}

fn runs(counts: &Counts) -> String {
    match (counts.invalid, counts.unknown) {
        (0, 0) => counts.runs.to_string(),
        (0, unknown) => format!("{} ({unknown} unknown)", counts.runs),
        (invalid, _) => format!("{} ({invalid} invalid)", counts.runs),
    }
}

/// Each of `names` once, in the order in which they first appear.
pub(crate) fn distinct<T: Ord + Clone>(names: impl Iterator<Item = T>) -> Vec<T> {
    let mut seen = BTreeSet::new();
    names.filter(|name| seen.insert(name.clone())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_are_aligned() {
        let rows = [["runs", "append"], ["pb", "12"], ["paxos", "3"]];
        let table = Table(rows.map(|row| row.map(str::to_owned).to_vec()).to_vec());
        assert_eq!(table.text(), "  runs   append\n  pb         12\n  paxos       3\n");
        assert_eq!(
            table.markdown(),
            "| runs  | append |\n|---|---:|\n| pb    |     12 |\n| paxos |      3 |\n"
        );
    }

    /// The lines of a table of so many `systems` and `workloads`, which must fit and have every cell.
    fn lines_of(systems: usize, workloads: usize) -> usize {
        let cell = |row: usize, column: usize| format!("{row}.{column} (2 invalid)");
        let row = |row| (0..=workloads).map(|column| cell(row, column)).collect();
        let table = Table((0..=systems).map(row).collect());
        let text = table.text();
        assert!(text.lines().all(|line| line.len() <= WIDTH_MAX), "{text}");
        assert!(table.0.iter().flatten().all(|cell| text.contains(cell)), "{text}");
        text.lines().count()
    }

    #[test]
    fn a_wide_table_is_transposed_or_continued() {
        assert_eq!([lines_of(1, 4), lines_of(1, 8), lines_of(6, 8)], [2, 9, 15]);
    }
}
