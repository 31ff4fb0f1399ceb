//! Shows progress on standard error: updated in place on a terminal, otherwise as an occasional plain line.

use std::io::{self, IsTerminal, Write};
use std::time::Duration;

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressFinish};

/// Time between two plain lines.
const LINE_INTERVAL: Duration = Duration::from_secs(5);

/// How the progress of a run is shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum ProgressMode {
    /// A live line on a terminal, otherwise a plain line every 5 seconds
    Auto,
    /// A plain line every 5 seconds
    Plain,
    /// Nothing
    None,
}

/// A display of progress. It disappears when it is dropped.
#[derive(Debug)]
pub enum ProgressDisplay {
    /// A terminal, which has room for several lines.
    Live(ProgressBar),
    Plain {
        next: Duration,
        every: Duration,
    },
    None,
}

impl ProgressMode {
    /// For simulated seconds, which pass quickly: plain lines only if they were asked for.
    pub fn on_terminals(self) -> Self {
        if self == Self::Auto && !io::stderr().is_terminal() { Self::None } else { self }
    }
}

impl ProgressDisplay {
    pub fn new(mode: ProgressMode) -> Self {
        Self::with_lines(mode, LINE_INTERVAL, LINE_INTERVAL)
    }

    /// The same with other times for plain lines.
    pub fn with_lines(mode: ProgressMode, first: Duration, every: Duration) -> Self {
        match mode {
            ProgressMode::None => Self::None,
            ProgressMode::Auto if io::stderr().is_terminal() => {
                let bar = ProgressBar::new_spinner().with_finish(ProgressFinish::AndClear);
                bar.set_draw_target(ProgressDrawTarget::stderr_with_hz(10));
                Self::Live(bar)
            }
            ProgressMode::Auto | ProgressMode::Plain => Self::Plain { next: first, every },
        }
    }

    /// Shows the `text`, if it is time for that. `now` counts from the beginning of the work.
    pub fn show(&mut self, now: Duration, text: impl FnOnce() -> String) {
        match self {
            Self::Live(bar) => {
                bar.set_message(text());
                bar.tick();
            }
            Self::Plain { next, every } if *next <= now => {
                // If standard error is closed, the work continues without progress.
                drop(writeln!(io::stderr(), "{}", text()));
                *next = now + *every;
            }
            Self::Plain { .. } | Self::None => {}
        }
    }

    /// Hides the display while `print` writes.
    pub fn beside<T>(&self, print: impl FnOnce() -> T) -> T {
        match self {
            Self::Live(bar) => bar.suspend(print),
            Self::Plain { .. } | Self::None => print(),
        }
    }
}
