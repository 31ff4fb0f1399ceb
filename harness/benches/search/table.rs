//! The results of `--series`. They are saved in the store after each search, so that the same command resumes the measurement.
//! With more `--seconds`, that command repeats only the searches that have found nothing.

use std::collections::BTreeMap;
use std::error::Error;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use campaign::pool::processors;
use record::store::files;
use serde::{Deserialize, Serialize};

use crate::Options;

const FILE: &str = "searches.json";

#[derive(Serialize, Deserialize)]
pub(crate) struct Table {
    /// The build, the machine and the options. Searches that differ in them never share a table.
    conditions: String,
    /// By the name of the case, and by the seed.
    sections: BTreeMap<Section, BTreeMap<String, BTreeMap<u64, Search>>>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Section {
    Untuned,
    Tuned,
    ByDesign,
    Outside,
    Planted,
    Controls,
}

/// How a search has ended.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Search {
    Found {
        /// It includes the repetition of the failing run.
        after: Duration,
        run: Option<PathBuf>,
    },
    NotFound {
        within: Duration,
    },
    NotInstalled,
}

impl Search {
    /// Whether another search of this `length` could say more.
    pub(crate) fn is_open_for(&self, length: Duration) -> bool {
        match self {
            Self::Found { .. } => false,
            Self::NotFound { within } => *within < length,
            Self::NotInstalled => true,
        }
    }
}

impl Table {
    pub(crate) fn open(store: &Path, options: &Options) -> Result<Self, Box<dyn Error>> {
        let conditions = conditions(options)?;
        match files::optional(files::read_json::<Self>(&store.join(FILE)))? {
            None => Ok(Self { conditions, sections: BTreeMap::new() }),
            Some(table) if table.conditions == conditions => Ok(table),
            Some(table) => Err(format!("--store has another measurement: {}", table.conditions).into()),
        }
    }

    pub(crate) fn search_of(&mut self, section: Section, case: &str, seed: u64) -> &mut Search {
        let searches = self.sections.entry(section).or_default().entry(case.to_owned()).or_default();
        searches.entry(seed).or_insert(Search::NotInstalled)
    }

    pub(crate) fn save(&self, store: &Path, options: &Options) -> std::io::Result<()> {
        files::write(&store.join(FILE), files::json(self)?)?;
        options.table.iter().try_for_each(|page| files::write(page, self.markdown()))
    }

    pub(crate) fn markdown(&self) -> String {
        let mut text = format!("# Time to the bug\n\n{}\n", self.conditions);
        for (section, cases) in &self.sections {
            text += &format!("\n## {}\n\n| case | searches | time |\n|---|---|---|\n", section.title());
            for (case, searches) in cases {
                let mut searches = Vec::from_iter(searches.values());
                searches.sort();
                let median = match searches.get(searches.len() / 2) {
                    Some(Search::Found { after, .. }) => format!("{:.0} s", after.as_secs_f64()),
                    Some(Search::NotFound { within }) => format!("not found in {} s", within.as_secs()),
                    Some(Search::NotInstalled) | None => "not installed".to_owned(),
                };
                let count = searches.iter().filter(|search| ***search != Search::NotInstalled).count();
                text += &format!("| `{case}` | {count} | {median} |\n");
            }
        }
        text
    }
}

impl Section {
    const fn title(self) -> &'static str {
        match self {
            Self::Untuned => "Real bugs for which no rule was written",
            Self::Tuned => "Real bugs for which a rule was written",
            Self::ByDesign => "Losses by design",
            Self::Outside => "Real bugs whose manifests are not in this repository",
            Self::Planted => "Planted bugs",
            Self::Controls => "Controls, in which nothing should be found",
        }
    }
}

fn conditions(options: &Options) -> Result<String, Box<dyn Error>> {
    let version = String::from_utf8(Command::new(&options.program).arg("--version").output()?.stdout)?;
    let cpus = fs_err::read_to_string("/proc/cpuinfo")?;
    let model = cpus.lines().find_map(|line| line.strip_prefix("model name")?.split(": ").nth(1));
    let command = if options.without_hints {
        "`tribunal search` with only the system"
    } else {
        "A series with the hints of each case"
    };
    let policy = match &options.policy {
        Some(file) => format!(" Its policy:\n\n```toml\n{}\n```", fs_err::read_to_string(file)?.trim()),
        None => String::new(),
    };
    Ok(format!(
        "{command}, by {} on {} CPUs ({}).{policy}",
        version.trim(),
        processors(),
        model.unwrap_or("model unknown")
    ))
}
