//! The options that say how a history is read.

use std::path::{Path, PathBuf};

use histories::History;
use histories::format::{Answers, Format, Pairs, ReadOptions, Ties};
use record::store::Store;
use record::text::quoting;

use super::source::HistorySource;
use crate::cli::warning::warn;

/// How a file is read, where the file itself does not show it.
#[derive(Debug, Clone, clap::Args)]
pub(crate) struct ReadArgs {
    /// The format of the files: auto, jsonl, edn or porcupine
    #[arg(long, default_value = "auto", help_heading = "Input")]
    format: Format,
    /// What `[3 5]` means in Jepsen's formats
    #[arg(long, value_enum, default_value_t, help_heading = "Input")]
    pairs: PairsArg,
    /// How events with equal times are ordered in Jepsen's formats
    #[arg(long, value_enum, default_value_t, help_heading = "Input")]
    ties: TiesArg,
    /// What the answer of a write or an addition means, if it differs from the argument
    #[arg(long, value_enum, default_value_t, help_heading = "Input")]
    answers: AnswersArg,
    /// Leave out the operations with these names, in Jepsen's formats
    #[arg(long, value_name = "NAME", value_delimiter = ',', value_parser = parse_name, help_heading = "Input")]
    skip: Vec<String>,
    /// Read operations under another name, in Jepsen's formats, such as insert=add
    #[arg(long, value_name = "OLD=NEW", value_delimiter = ',', value_parser = parse_renaming, help_heading = "Input")]
    rename: Vec<Renaming>,
    /// Directory in which runs are kept, for a run that is given by its name or as latest
    #[arg(long, default_value = "store", help_heading = "Input")]
    store: PathBuf,
}

#[derive(Debug, Clone)]
struct Renaming {
    old: String,
    new: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, clap::ValueEnum)]
enum PairsArg {
    /// Decided by the whole history
    #[default]
    Auto,
    /// The value 5 for the key 3
    Keys,
    /// A single value
    Values,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, clap::ValueEnum)]
enum TiesArg {
    /// Concurrent in files that tribunal wrote, and otherwise ordered
    #[default]
    Auto,
    /// In the order of their lines
    Ordered,
    /// Concurrent, as in journals
    Concurrent,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, clap::ValueEnum)]
enum AnswersArg {
    /// Decided by the whole history
    #[default]
    Auto,
    /// The value that was written, or the amount that was added
    Values,
    /// Something else, such as a version or a count
    Replies,
}

impl ReadArgs {
    /// The journal of the run that `path` names, or else `path` itself.
    pub(crate) fn locate(&self, path: &Path) -> PathBuf {
        Store::at(&self.store).journal_of(path)
    }

    /// A sentence for each of these options that was given, and does not apply to `found`.
    pub(crate) fn unused(&self, found: &HistorySource) -> Vec<String> {
        let has_operations = found.recording.history().is_some();
        let is_jepsens = found.recording.history().is_some_and(History::is_jepsens);
        let options = [
            ("pairs", self.pairs != PairsArg::Auto && !is_jepsens),
            ("ties", self.ties != TiesArg::Auto && !is_jepsens),
            ("answers", self.answers != AnswersArg::Auto && !has_operations),
            ("skip", !self.skip.is_empty() && !is_jepsens),
            ("rename", !self.rename.is_empty() && !is_jepsens),
        ];
        let unused = options.into_iter().filter(|(_, is_unused)| *is_unused);
        unused.map(|(option, _)| format!("--{option} has no effect on this kind of history")).collect()
    }

    /// Prints those sentences.
    pub(crate) fn warn_of_unused(&self, found: &HistorySource) {
        self.unused(found).iter().for_each(|sentence| warn(sentence));
    }

    /// Each option about the contents of a history, and whether it was given.
    pub(crate) fn given(&self) -> [(&'static str, bool); 6] {
        [
            ("format", self.format != Format::Auto),
            ("pairs", self.pairs != PairsArg::Auto),
            ("ties", self.ties != TiesArg::Auto),
            ("answers", self.answers != AnswersArg::Auto),
            ("skip", !self.skip.is_empty()),
            ("rename", !self.rename.is_empty()),
        ]
    }

    /// The options about names, for a command that reads the file in the same way.
    pub(crate) fn name_arguments(&self) -> String {
        let skipped = self.skip.iter().map(|name| format!(" --skip {}", quoting::shell(name)));
        let renamed = self
            .rename
            .iter()
            .map(|Renaming { old, new }| format!(" --rename {}", quoting::shell(format!("{old}={new}"))));
        skipped.chain(renamed).collect()
    }

    /// The options for the reader.
    pub(crate) fn options(&self) -> ReadOptions {
        let Self { format, pairs, ties, answers, .. } = *self;
        let pairs = match pairs {
            PairsArg::Auto => Pairs::Recognised,
            PairsArg::Keys => Pairs::Keys,
            PairsArg::Values => Pairs::Values,
        };
        let ties = match ties {
            TiesArg::Auto => Ties::Recognised,
            TiesArg::Ordered => Ties::Ordered,
            TiesArg::Concurrent => Ties::Concurrent,
        };
        let answers = match answers {
            AnswersArg::Auto => Answers::Recognised,
            AnswersArg::Values => Answers::Values,
            AnswersArg::Replies => Answers::Replies,
        };
        let skipped = self.skip.iter().cloned().collect();
        let renamed = self.rename.iter().map(|Renaming { old, new }| (old.clone(), new.clone())).collect();
        ReadOptions { format, pairs, ties, answers, skipped, renamed, ..ReadOptions::default() }
    }
}

/// A name, which may be written as a keyword.
fn parse_name(text: &str) -> Result<String, &'static str> {
    match text.strip_prefix(':').unwrap_or(text) {
        "" => Err("needs the name of an operation"),
        name => Ok(name.to_owned()),
    }
}

fn parse_renaming(text: &str) -> Result<Renaming, &'static str> {
    let (old, new) = text.split_once('=').ok_or("needs OLD=NEW, such as insert=add")?;
    Ok(Renaming { old: parse_name(old)?, new: parse_name(new)? })
}
