//! Pluralizes a noun with its count.

/// `1 client`, `2 clients`.
pub fn counted(number: u64, noun: &str) -> String {
    let ending = if number == 1 { "" } else { "s" };
    format!("{number} {noun}{ending}")
}
