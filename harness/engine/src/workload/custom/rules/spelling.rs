//! Notices that a system returns numbers as strings. The rules accept that, but the checkers of Jepsen and Maelstrom do not.

use std::collections::BTreeSet;

use histories::History;
use histories::values::{Datum, Symbol};

use crate::workload::custom::amount::Amount;
use crate::workload::custom::answered::{answered, shown};
use crate::workload::custom::file::Additions;

/// A warning if only numbers were added, and a read has returned one as a string.
pub(super) fn strings_for_numbers(
    history: &History,
    Additions { added, read }: &Additions,
) -> Option<String> {
    if !answered(history, added).iter().all(|addition| addition.argument().is_number()) {
        return None;
    }
    // Reads repeat the same elements, so each is looked at once.
    let mut returned: BTreeSet<Symbol> = BTreeSet::new();
    for answer in answered(history, read) {
        match answer.datum {
            Datum::Many(elements) => returned.extend(elements),
            Datum::One(value) => returned.extend([value]),
        }
    }
    let mut values = returned.into_iter().map(|symbol| history.values().get(symbol));
    let string = values.find(|value| value.is_string() && Amount::of(value).is_some())?;
    Some(format!(
        "`{read}` returned the string {} where numbers were sent; it counts as that number here, but not in Jepsen or Maelstrom",
        shown(&string)
    ))
}
