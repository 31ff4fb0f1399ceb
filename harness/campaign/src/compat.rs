//! Deprecated aliases for the public names of earlier releases that have moved or changed.

use record::aggregate::shard::Group;

use crate::plan::Cell;
use crate::summary::{Compared, Status};

/// Re-exported by `campaign`.
pub(crate) mod in_root {
    /// The former name of [`crate::CampaignDirectory`].
    #[doc(hidden)]
    #[deprecated(note = "use `campaign::CampaignDirectory`")]
    pub type CampaignFolder = crate::CampaignDirectory;

    #[doc(hidden)]
    #[deprecated(note = "use `campaign::directory`")]
    pub mod folder {
        pub use crate::directory::CampaignDirectory as CampaignFolder;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `campaign::canary`")]
    pub mod expected_flaw {
        pub use crate::canary::Canary as ExpectedFlaw;
    }

    #[doc(hidden)]
    #[deprecated(note = "use `campaign::worker_main`")]
    pub mod jobs {
        pub use crate::worker_main::serve;
    }
}

/// Re-exported by `campaign::file`.
pub(crate) mod in_file {
    use std::path::Path;

    /// Prefixes `sentence` with `path`, and with the first line of that file that has a value which the sentence quotes.
    #[doc(hidden)]
    #[deprecated(note = "the errors of `CampaignFile::goals` name their line")]
    pub fn located(path: &Path, sentence: &str) -> String {
        let text = trials::toml_error::read(path).unwrap_or_default();
        let quoted = sentence.split([' ', ':', ',', ';']).filter(|word| word.starts_with(['"', '\'', '-']));
        let mut values =
            quoted.map(|word| word.trim_matches(['"', '\'', '-'])).filter(|word| !word.is_empty());
        let index = values.find_map(|value| text.lines().position(|line| has_word(line, value)));
        let line = index.map_or_else(String::new, |index| format!(", line {}", index + 1));
        format!("{}{line}: {sentence}", path.display())
    }

    fn has_word(line: &str, word: &str) -> bool {
        let is_part = |char: char| char.is_alphanumeric() || matches!(char, '-' | '_');
        line.match_indices(word)
            .any(|(at, _)| !line[..at].ends_with(is_part) && !line[at + word.len()..].starts_with(is_part))
    }
}

impl crate::Summary {
    /// Marks new failures as old if the first run of each of their signatures fails with the `base`, too.
    #[doc(hidden)]
    #[deprecated(note = "use `Summary::compare_with`, which compares every anomaly of a failure")]
    pub fn compare(&mut self, mut base: impl FnMut(&Group, &Cell) -> Compared) {
        for failure in self.failures.iter_mut().filter(|failure| failure.status == Status::New) {
            let mut all = Compared::default();
            let is_old = failure.groups.iter().all(|group| {
                let Compared { runs, failed } = base(group, &self.plan.goals.cells[group.first().cell]);
                all = Compared { runs: all.runs + runs, failed: all.failed + failed };
                0 < failed
            });
            failure.base = Some(all);
            if is_old {
                failure.status = Status::Old;
            }
        }
        self.judge();
    }
}
