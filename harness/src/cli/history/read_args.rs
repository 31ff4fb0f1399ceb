//! The options that say how a history is read.

use histories::format::{Answers, Format, Pairs, ReadOptions, Ties};

/// How a file is read, where the file itself does not show it.
#[derive(Debug, Clone, Copy, clap::Args)]
pub(crate) struct ReadArgs {
    /// The format of the files: auto, jsonl, edn or porcupine
    #[arg(long, default_value = "auto")]
    format: Format,
    /// What `[3 5]` means in Jepsen's formats
    #[arg(long, value_enum, default_value_t)]
    pairs: PairsArg,
    /// How events with equal times are ordered in Jepsen's formats
    #[arg(long, value_enum, default_value_t)]
    ties: TiesArg,
    /// What the answer of a write or an addition means, if it differs from the argument
    #[arg(long, value_enum, default_value_t)]
    answers: AnswersArg,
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

impl From<ReadArgs> for ReadOptions {
    fn from(ReadArgs { format, pairs, ties, answers }: ReadArgs) -> Self {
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
        Self { format, pairs, ties, answers }
    }
}
