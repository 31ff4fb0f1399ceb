//! The option `--json` of the commands that also print text while they work.

use std::io;

use clap::Args;
use report::terminal;
use serde::Serialize;

#[derive(Debug, Clone, Copy, Default, Args)]
#[command(about = None, long_about = None)]
pub(in crate::cli) struct JsonArg {
    /// Print the result as one JSON document (see: tribunal help json)
    #[arg(long, help_heading = "Output")]
    json: bool,
}

impl JsonArg {
    pub(in crate::cli) const fn is_given(self) -> bool {
        self.json
    }

    /// Sends all further text to standard error. Call it before any output.
    pub(in crate::cli) fn reserve_stdout(self) {
        if self.json {
            terminal::reserve_stdout();
        }
    }

    pub(in crate::cli) fn print(self, document: &impl Serialize) -> io::Result<()> {
        if self.json { terminal::print_json(document) } else { Ok(()) }
    }
}
