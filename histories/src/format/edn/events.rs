//! The events so far, also from other formats that print EDN.
//!
//! The order of the lines counts, not the clocks: a time that is not later than the last one becomes a later one. Only in files that this crate
//! wrote, events of the same time are concurrent, as in the journals that they came from.

use super::clients::Clients;
use super::event::{Position, Raw};
use super::form::Form;
use super::line::is_our_first_line;
use super::names::{Names, Treatment};
use crate::assumption::Assumption;
use crate::format::{ReadOptions, Ties, Vocabulary};
use crate::history::builder::part::Numbers;
use crate::history::time_unit::{TimeUnit, WrittenTime};
use crate::history::{Builder, Clock, Defect, HistoryError, Parsed, Time, Warning};
use crate::journal::{Edge, Index};
use crate::op::Function;
use crate::parts::{JepsenEvent, Tables};

/// Room for more operations than expected.
const SPARE_ROOM: f64 = 1.02;

pub(in crate::format) struct Events {
    options: ReadOptions,
    names: Names,
    vocabulary: Vocabulary,
    /// Created for the first event, which shows whether there are times.
    builder: Option<Builder>,
    clients: Clients,
    count: u64,
    /// The time of the previous event, and what the file says of it.
    time: Option<(u64, Option<u64>)>,
    unit: TimeUnit,
    /// Whether events of the same time are concurrent.
    has_ties: bool,
    /// The `:index` of the previous event.
    last: Option<u64>,
    /// Whether a time was missing, or the index of a transaction out of order.
    is_irregular: bool,
}

/// What the file says about the position of an event.
#[derive(Debug, Clone, Copy)]
struct Stamp {
    index: Option<u64>,
    time: Option<WrittenTime>,
    /// Whether it says that the time is missing.
    is_timeless: bool,
    /// People put transactions together by hand, from several places of a history.
    is_transaction: bool,
}

impl Events {
    pub(in crate::format) fn new(options: &ReadOptions) -> Self {
        Self {
            options: options.clone(),
            names: Names::new(options),
            vocabulary: options.vocabulary.clone(),
            builder: None,
            clients: Clients::default(),
            count: 0,
            time: None,
            unit: TimeUnit::default(),
            has_ties: options.ties == Ties::Concurrent,
            last: None,
            is_irregular: false,
        }
    }

    /// Looks at the beginning of the file.
    pub(super) fn begin(&mut self, text: &[u8]) {
        if self.options.ties == Ties::Recognised {
            self.has_ties = text.split(|byte| *byte == b'\n').next().is_some_and(is_our_first_line);
        }
    }

    /// Makes room for this many times the operations so far.
    pub(super) fn make_room(&mut self, times: f64) {
        if let Some(builder) = &mut self.builder {
            builder.expect((builder.operations() as f64 * times * SPARE_ROOM) as usize);
            builder.values_mut().reserve(times * SPARE_ROOM);
        }
    }

    pub(in crate::format) fn take(&mut self, form: &Form<'_>, line: u64) -> Result<(), Defect> {
        let Form::Map(fields) = form else {
            return Err(Defect::Syntax("an event must be a map".to_owned()));
        };
        let mut raw = Raw::of(fields)?;
        let Raw { index, time, is_timeless, .. } = raw;
        let position =
            self.position(Stamp { index, time, is_timeless, is_transaction: raw.is_transaction() }, line)?;
        let builder = self.builder.as_mut().expect("it is there from the first event on");
        let treatment = raw.operation_name().and_then(|name| self.names.treat(name, line));
        let new_name;
        match treatment {
            Some(Treatment::Skip) => return Ok(()),
            Some(Treatment::Rename(name)) => {
                new_name = Form::Keyword(name);
                raw.f = Some(&new_name);
            }
            None => {}
        }
        let begins_custom = match &self.vocabulary {
            _ if builder.is_custom() => false,
            Vocabulary::Objects => false,
            Vocabulary::Custom => true,
            Vocabulary::CustomIfAny(names) => raw.is_among(names) && builder.can_become_custom(),
        };
        if begins_custom {
            builder.become_custom();
        }
        raw.enter(builder, &mut self.clients, position)
    }

    /// Whether an event that the fast parser has read needs the general one after all: it completes no open invocation, or its name
    /// may mean something else than usual.
    #[inline]
    pub(super) fn needs_general_parser(&self, event: &JepsenEvent) -> bool {
        // The first event may be a transaction that shows the vocabulary.
        let Some(builder) = self.builder.as_ref().filter(|builder| 0 < builder.operations()) else {
            return true;
        };
        builder.is_custom()
            || event.client.edge != Edge::Invoke && builder.open_f(event.client.process).is_none()
            || self.names.affects(event.client.f)
    }

    /// Adds an event that the fast parser has read. `numbers` belong to its `tables`, and exist from its first event on.
    #[inline]
    pub(super) fn take_scanned<'a>(
        &mut self,
        event: &JepsenEvent,
        line: u64,
        (tables, numbers): (&'a Tables, &mut Option<Numbers<'a>>),
    ) -> Result<(), Defect> {
        let is_transaction = event.client.f == Function::Txn;
        let time = event.time.map(WrittenTime::Integer);
        let stamp = Stamp { index: event.index, time, is_timeless: false, is_transaction };
        let Position { index, time, .. } = self.position(stamp, line)?;
        let builder = self.builder.as_mut().expect("it is there from the first event on");
        let numbers = numbers.get_or_insert_with(|| builder.add_tables(tables));
        builder.add_jepsen_event((Index(index), Time(time), line), event, numbers)
    }

    /// The position of the next event.
    #[inline]
    fn position(
        &mut self,
        Stamp { index, time, is_timeless, is_transaction }: Stamp,
        line: u64,
    ) -> Result<Position, Defect> {
        let time = time.map(|time| self.unit.read(time, "time", line)).transpose()?;
        let clock = if time.is_some() { Clock::Nanoseconds } else { Clock::Ranks };
        let builder = self.builder.get_or_insert_with(|| Builder::for_jepsen(clock));
        let recorded_time = if is_timeless { None } else { time };
        if let (Some(before), Some(after)) = (self.last, index)
            && after <= before
        {
            if builder.is_custom() || !is_transaction && !builder.has_transactions() {
                return Err(Defect::IndexBackwards { before: Index(before), after: Index(after) });
            }
            self.is_irregular = true;
        }
        self.is_irregular |= builder.clock() == Clock::Nanoseconds && recorded_time.is_none() && !is_timeless;
        self.last = index;
        let time = match (builder.clock(), self.time) {
            (Clock::Ranks, _) => self.count,
            (Clock::Nanoseconds, None) => recorded_time.unwrap_or(0),
            (Clock::Nanoseconds, Some((before, same))) if self.has_ties && recorded_time == same => before,
            (Clock::Nanoseconds, Some((before, _))) => {
                recorded_time.unwrap_or(0).max(before.saturating_add(1))
            }
        };
        self.time = Some((time, recorded_time));
        let position = Position { index: index.unwrap_or(self.count), time, line };
        self.count += 1;
        Ok(position)
    }

    /// Notes that the run did not reach its end.
    pub(in crate::format) const fn note_early_stop(&mut self) {
        if let Some(builder) = &mut self.builder {
            builder.note_early_stop();
        }
    }

    pub(in crate::format) const fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// The history, after `warnings` about the text of `file`.
    pub(in crate::format) fn finish(
        self,
        file: &str,
        mut warnings: Vec<Warning>,
    ) -> Result<Parsed, HistoryError> {
        let mut builder = self.builder.unwrap_or_else(|| Builder::new(Clock::Ranks));
        builder.settle_names();
        if let Some((line, process)) = builder.stray_completion() {
            return Err(HistoryError {
                file: file.to_owned(),
                line: Some(line),
                defect: Defect::NotInvoked(process),
            });
        }
        builder.settle_versions();
        if let Some(guess) = builder.settle_pairs(self.options.pairs) {
            warnings.push(Warning { file: file.to_owned(), line: guess.line, text: guess.to_string() });
        }
        if !builder.is_custom() {
            builder.settle_transactions();
        }
        warnings.extend(self.names.warnings(file));
        warnings.extend(self.unit.warning(file));
        if self.is_irregular {
            builder.assume(Assumption::LineOrder);
        }
        if self.has_ties && self.options.ties == Ties::Recognised && builder.has_call_tied_with_return() {
            builder.assume(Assumption::ConcurrentTies);
        }
        builder.name_clients(self.clients.names);
        builder.settle_holders();
        Ok(Parsed { history: builder.finish_with(self.options.answers), warnings, header: None })
    }
}
