//! The registers of Jepsen's etcd test, whose values come with a version: `write [nil 8]` completes as `write [1 8]`, and `cas [nil [8 6]]`
//! as `cas [2 [8 6]]`. The versions are kept apart, so that the operations are those of plain registers.

use super::Builder;
use crate::assumption::Assumption;
use crate::history::row::{NO_KEY, Row, StoredOutcome};
use crate::op::Function;
use crate::values::{Datum, Item, Symbol};

/// The name that the missing version of a call gets if it is taken for a key.
const NIL_KEY: &str = "null";

/// Whether the registers have keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Layout {
    Keyed,
    /// The nil in a call was taken for a key.
    Keyless,
}

/// An operation without its version.
#[derive(Debug, Clone, Copy)]
struct Plain {
    argument: Symbol,
    /// The value that a read returned.
    found: Symbol,
    version: Option<i64>,
}

impl Builder {
    /// Takes the versions out of the values, if all operations have this form.
    pub(crate) fn settle_versions(&mut self) {
        let is_keyless = self.tables.keys.len() == 1 && self.tables.keys.find(NIL_KEY).is_some();
        let layout = if is_keyless { Layout::Keyless } else { Layout::Keyed };
        let mut plain = Vec::new();
        for row_index in 0..self.rows.len() {
            let Some(operation) = self.without_version(self.rows[row_index], layout) else { return };
            plain.push(operation);
        }
        // Reads that are called with nil may as well return pairs that an earlier test has written.
        let shows_form = |(row, plain): (&Row, &Plain)| match row.f {
            Function::Read => row.value.is_list() || is_keyless && plain.version.is_some(),
            _ => plain.version.is_some(),
        };
        if !self.rows.iter().zip(&plain).any(shows_form) {
            return;
        }
        for (row, Plain { argument, found, version }) in self.rows.iter_mut().zip(plain) {
            row.value = if row.f == Function::Cas { self.values.split(argument) } else { argument.into() };
            if let StoredOutcome::Ok(_) = row.outcome() {
                let answer = if row.f == Function::Read { found.into() } else { row.value };
                row.complete(row.end, StoredOutcome::Ok(answer));
            }
            self.origin.versions.extend(version.map(|version| (row.index, version)));
        }
        if is_keyless {
            self.forget_keys();
        }
        self.info_values.clear();
        self.assume(Assumption::VersionedRegisters);
    }

    /// `None` if the operation has another form.
    fn without_version(&mut self, row: Row, layout: Layout) -> Option<Plain> {
        let argument = match (row.f, self.values.datum(row.value)) {
            (Function::Read, Datum::NULL | Datum::Many(&[Symbol::NULL, Symbol::NULL])) => Symbol::NULL,
            (Function::Write | Function::Cas, _) if layout == Layout::Keyless && row.key != NO_KEY => {
                self.values.symbol_of(row.value)
            }
            (Function::Write | Function::Cas, Datum::Many(&[Symbol::NULL, argument])) => argument,
            _ => return None,
        };
        if row.f == Function::Cas && self.values.array(argument).is_none_or(|pair| pair.len() != 2) {
            return None;
        }
        let unanswered = Plain { argument, found: Symbol::NULL, version: None };
        let StoredOutcome::Ok(answer) = row.outcome() else { return Some(unanswered) };
        if answer == Item::NULL || self.values.datum(answer) == self.values.datum(row.value) {
            return Some(unanswered);
        }
        let Datum::Many(&[version, found]) = self.values.datum(answer) else { return None };
        if row.f != Function::Read && self.values.get(found) != self.values.get(argument) {
            return None;
        }
        let version = if version == Symbol::NULL { None } else { Some(self.values.int(version)?) };
        Some(Plain { argument, found, version })
    }

    fn forget_keys(&mut self) {
        self.tables.take_keys();
        self.pairs = super::Evidence::default();
        for row in &mut self.rows {
            row.key = NO_KEY;
            self.tables.count(NO_KEY);
        }
    }
}
