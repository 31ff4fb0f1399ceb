//! Lines for the general parser, up to the one on which every event in them is complete.

use super::event::Raw;
use super::form::{self, Balance, Form};
use crate::history::Defect;
use crate::journal::reader::LINE_BYTES_MAX;

#[derive(Debug, Default)]
pub(super) struct Piece {
    text: Vec<u8>,
    /// The line on which it begins.
    begin: u64,
    balance: Balance,
}

impl Piece {
    /// The line on which the open event begins, if there is one.
    pub(super) fn open_since(&self) -> Option<u64> {
        (!self.text.is_empty()).then_some(self.begin)
    }

    /// Adds a line. Returns whether every event is complete.
    pub(super) fn add(&mut self, line: &[u8], number: u64) -> Result<bool, Defect> {
        let from = self.text.len();
        if from == 0 {
            self.begin = number;
        }
        if LINE_BYTES_MAX < (from + line.len()) as u64 {
            return Err(Defect::LineTooLong(LINE_BYTES_MAX));
        }
        self.text.extend_from_slice(line);
        self.balance.feed(&mut self.text[from..]);
        Ok(self.balance.is_even())
    }

    /// The events.
    pub(super) fn forms(&self) -> Result<Vec<Form<'_>>, Defect> {
        parse(&self.text).map_err(Defect::Syntax)
    }

    pub(super) fn clear(&mut self) {
        self.text.clear();
    }

    /// Handles the end of the file. Returns whether it cuts off an event, or the vector around all events.
    pub(super) fn end(&self) -> Result<bool, Defect> {
        let Self { text, begin, balance } = self;
        if text.is_empty() {
            return Ok(balance.is_inside());
        }
        if *begin == 1 && !text.trim_ascii_start().starts_with(b"{") {
            return Err(Defect::Syntax("an event must be a map".to_owned()));
        }
        if !is_cut_off(text) {
            let is_cut = form::is_cut(&String::from_utf8_lossy(text));
            let reason = if is_cut { None } else { parse(text).err() };
            return Err(Defect::Syntax(reason.unwrap_or_else(|| "the event does not end".to_owned())));
        }
        Ok(true)
    }
}

/// Whether the end of the file cut off the event in `text`: it is not wrong, and no other event follows. A line with its end was written
/// whole, unless the event takes several.
fn is_cut_off(text: &[u8]) -> bool {
    let whole = text.utf8_chunks().next().map_or("", |chunk| chunk.valid());
    let is_text = str::from_utf8(text).map_or_else(|error| error.error_len().is_none(), |_| true);
    let mut after = text.split(|&byte| byte == b'\n').skip(1).peekable();
    let is_one_line = after.peek().is_some_and(|rest| rest.trim_ascii().is_empty());
    is_text && !is_one_line && form::is_cut(whole) && !after.any(is_event)
}

/// Whether `line` is a complete event.
fn is_event(line: &[u8]) -> bool {
    let forms = parse(line).unwrap_or_default();
    matches!(&forms[..], [Form::Map(fields)] if Raw::of(fields).is_ok_and(|raw| raw.is_event()))
}

fn parse(text: &[u8]) -> Result<Vec<Form<'_>>, String> {
    str::from_utf8(text).map_err(|_| "not UTF-8".to_owned()).and_then(form::parse_all)
}
