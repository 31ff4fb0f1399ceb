//! Decides what pairs such as `[3 5]` are: the value 5 for the key 3, as `jepsen.independent` writes it, or a value of its own.
//!
//! An event alone does not show it, but the whole history does: a `read` has no value, so that a pair in its call names a key.

use std::fmt;

use serde_json::json;

use super::Builder;
use crate::history::row::{NO_KEY, Row, StoredOutcome, Tables};
use crate::names::Names;
use crate::op::{Function, Key};
use crate::values::{Datum, Item, Symbol, Values};

/// How pairs are read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Pairs {
    /// Decided by the whole history.
    #[default]
    Recognised,
    /// A key with its value.
    Keys,
    /// Values.
    Values,
}

/// Where the key of an event stood.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Named {
    /// In a field of its own, or nowhere.
    Apart,
    /// The same, and the field was there.
    Said,
    /// Before the value, in this form.
    Before(Symbol),
}

/// What the calls show.
#[derive(Debug, Clone, Default)]
pub(super) struct Evidence {
    /// The form of each key that stood before a value, by its number.
    forms: Vec<Symbol>,
    /// The line of the first pair.
    line: Option<u64>,
    /// Whether an event names its key in a field of its own.
    is_said: bool,
    /// Whether a call without a value of its own has a key, or has none.
    asks_key: bool,
    asks_plainly: bool,
    /// Whether a value stands without a key.
    has_plain: bool,
}

/// A choice that the history does not settle.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Guess {
    pub(crate) line: u64,
    pub(crate) taken: Pairs,
}

impl fmt::Display for Guess {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self.taken {
            Pairs::Values => "pairs such as this one are read as values; with `--pairs keys` each is a key and its value",
            Pairs::Keys | Pairs::Recognised => {
                "pairs such as this one are read as a key and its value; with `--pairs values` each is a value"
            }
        })
    }
}

impl Evidence {
    pub(super) fn note(&mut self, f: Function, key: u32, value: Item, (named, line): (Named, u64)) {
        match named {
            Named::Before(form) => {
                self.line.get_or_insert(line);
                let has_value = f.takes_value() || f == Function::Cas;
                self.asks_key |=
                    f.takes_no_argument() || f == Function::Txn || value == Item::NULL && !has_value;
                if self.needs_form(key) {
                    let row_index = key as usize;
                    self.forms.resize(row_index + 1, Symbol::UNKNOWN);
                    self.forms[row_index] = form;
                }
            }
            Named::Said => self.is_said = true,
            Named::Apart if f.takes_no_argument() => self.asks_plainly = true,
            Named::Apart => self.has_plain |= value != Item::NULL && f != Function::Txn,
        }
    }

    pub(super) const fn has_pairs(&self) -> bool {
        self.line.is_some()
    }

    /// Whether the form of this key is unknown. An empty name is none.
    pub(super) const fn needs_form(&self, key: u32) -> bool {
        key != NO_KEY && key as usize >= self.forms.len()
    }
}

impl Builder {
    /// Settles what pairs are, and returns a guess if both are possible.
    pub(crate) fn settle_pairs(&mut self, wanted: Pairs) -> Option<Guess> {
        let line = self.pairs.line?;
        let (taken, is_sure) = match wanted {
            Pairs::Recognised => self.recognised(),
            Pairs::Keys | Pairs::Values => (wanted, true),
        };
        match taken {
            Pairs::Values => self.join_pairs(),
            Pairs::Keys | Pairs::Recognised => self.split_answers(),
        }
        (!is_sure).then_some(Guess { line, taken })
    }

    fn recognised(&self) -> (Pairs, bool) {
        let Evidence { is_said, asks_key, asks_plainly, has_plain, .. } = self.pairs;
        if is_said || asks_key || self.has_transactions {
            (Pairs::Keys, true)
        } else if has_plain {
            (Pairs::Values, true)
        } else if asks_plainly && !self.are_answered_with_keys() {
            (Pairs::Values, false)
        } else {
            (Pairs::Keys, false)
        }
    }

    /// Whether every answer of a call without a key is a pair with a known key.
    fn are_answered_with_keys(&self) -> bool {
        let mut answers = self.rows.iter().filter_map(|row| match row.outcome() {
            StoredOutcome::Ok(answer) if row.f.takes_no_argument() && answer != Item::NULL => Some(answer),
            _ => None,
        });
        let mut answers = answers.by_ref().peekable();
        answers.peek().is_some() && answers.all(|answer| self.split(Function::Read, answer).is_some())
    }

    /// The known key and the value in a pair.
    fn split(&self, f: Function, item: Item) -> Option<(Key, Datum<'_>)> {
        let Datum::Many(pair) = self.values.datum(item) else { return None };
        let (&key, value) = pair.split_first()?;
        let key = Key::from(&*name(&self.values, key));
        let is_known = self.tables.keys.find(&key.0).is_some();
        let value = match (f, value) {
            (Function::Cas, [_, _]) => Datum::Many(value),
            (_, &[value]) => Datum::One(value),
            _ => return None,
        };
        is_known.then_some((key, value))
    }

    /// Takes the keys that only the answers have from there.
    fn split_answers(&mut self) {
        for row_index in 0..self.rows.len() {
            let Row { f, key, value, end, .. } = self.rows[row_index];
            let said = match self.rows[row_index].outcome() {
                StoredOutcome::Ok(answer) => Some(answer),
                _ => self.info_values.get(&row_index).copied(),
            };
            let Some(said) = said else { continue };
            if key != NO_KEY || value != Item::NULL || f == Function::Txn {
                continue;
            }
            let Some((key, rest)) = self.split(f, said) else { continue };
            let rest = self.values.json(rest);
            // Only one value is left: an array in it was a value of the pair.
            let rest = self.values.intern_item(&rest);
            self.tables.keyless -= 1;
            let key = self.tables.key(Some(&key));
            self.tables.count(key);
            self.rows[row_index].key = key;
            match self.info_values.get_mut(&row_index) {
                Some(info_values) => *info_values = rest,
                None => self.rows[row_index].complete(end, StoredOutcome::Ok(rest)),
            }
        }
    }

    /// Makes each key and its value one value again.
    fn join_pairs(&mut self) {
        let forms = std::mem::take(&mut self.pairs.forms);
        let values = &mut self.values;
        for row in &mut self.rows {
            let Some(&form) = forms.get(row.key as usize) else { continue };
            let mut join = |item: Item| {
                let pair = json!([values.get(form), values.json(values.datum(item))]);
                if row.f == Function::Cas { values.intern_item(&pair) } else { values.intern(&pair).into() }
            };
            let takes_no_argument = row.f.takes_no_argument();
            let value = join(row.value);
            if let StoredOutcome::Ok(answer) = row.outcome() {
                let joined = if takes_no_argument { join(answer) } else { value };
                let is_same = values.datum(answer) == values.datum(row.value);
                let answer = if takes_no_argument || is_same { joined } else { answer };
                row.complete(row.end, StoredOutcome::Ok(answer));
            }
            row.value = if takes_no_argument { Item::NULL } else { value };
        }
        self.rows.iter_mut().for_each(|row| row.key = NO_KEY);
        let keyless = u32::try_from(self.rows.len()).expect("events are limited to EVENTS_MAX");
        self.tables =
            Tables { keys: Names::default(), asked: Vec::new(), keyless, ..std::mem::take(&mut self.tables) };
    }
}

/// The name of the key that is written in this form: a keyword without its colon.
fn name(values: &Values, form: Symbol) -> String {
    match values.text(form) {
        Some(text) => text.strip_prefix(':').unwrap_or(text).to_owned(),
        None => values.get(form).to_string(),
    }
}
