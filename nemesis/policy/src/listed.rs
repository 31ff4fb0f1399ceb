//! Lists in sentences.

use std::fmt::Display;

/// `n1, n2 and n3`.
pub fn listed(items: &[impl Display]) -> String {
    match &Vec::from_iter(items.iter().map(ToString::to_string))[..] {
        [first @ .., last] if !first.is_empty() => format!("{} and {last}", first.join(", ")),
        names => names.concat(),
    }
}
