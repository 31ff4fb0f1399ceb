//! Reads a file in parts of a few megabytes. Several threads can parse parts at the same time. The parts are then taken in their order,
//! so the result does not depend on the number of threads; and only a few are in memory at the same time.

mod jepsen_event;
mod queue;
mod record;
#[cfg(test)]
pub(crate) mod sample;
mod text;
mod words;

use std::io::Read;

use crate::checker::executor::Executor;
use queue::Queue;

pub(crate) use self::record::{Client, Record, Recorded, Stamp, Tables};
pub(crate) use jepsen_event::{JepsenEvent, KeyLocation, Spelling};
pub(crate) use text::{Text, Texts};
pub(crate) use words::{Word, Words};

/// What becomes of the parts of a file.
pub(crate) trait PartConsumer {
    /// A part that was parsed without knowledge of the parts before it.
    type Part: Send;
    type Error: Send;

    fn parse(text: Text) -> Self::Part;

    /// Takes the next part.
    fn take(&mut self, part: Self::Part) -> Result<(), Self::Error>;
}

/// Reads all parts in the thread of the caller.
pub(crate) fn read<T: PartConsumer>(texts: Texts<impl Read>, taker: &mut T) -> Result<(), T::Error> {
    texts.into_iter().try_for_each(|text| taker.take(T::parse(text)))
}

/// Reads all parts in the threads of `executor`.
pub(crate) fn read_with<T: PartConsumer + Send>(
    texts: Texts<impl Read + Send>,
    taker: &mut T,
    executor: &dyn Executor,
) -> Result<(), T::Error> {
    let queue = Queue::new(texts, taker, executor.workers());
    executor.run(&|| queue.work());
    queue.end()
}
