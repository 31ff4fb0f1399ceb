//! Makes names and lines comparable that differ only in their numbers.

/// The words of dates, which differ between runs as numbers do.
const DATE_WORDS: [&str; 19] = [
    "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec", "Mon", "Tue", "Wed",
    "Thu", "Fri", "Sat", "Sun",
];

/// The words of a line that are not numbers, ids or parts of a date.
pub fn wording(line: &str) -> String {
    let line = without_numbers(line);
    let words = line.split(|char: char| !char.is_alphabetic());
    Vec::from_iter(words.filter(|word| !word.is_empty() && !DATE_WORDS.contains(word))).join(" ")
}

/// `text` with `#` for each word that has a digit, such as a sequence number or a hash.
pub fn without_numbers(text: &str) -> String {
    let mut pattern = String::new();
    for part in text.split_inclusive(|char: char| !char.is_alphanumeric()) {
        let word = part.trim_end_matches(|char: char| !char.is_alphanumeric());
        pattern += if word.contains(|char: char| char.is_ascii_digit()) { "#" } else { word };
        pattern += &part[word.len()..];
    }
    pattern
}

#[cfg(test)]
mod tests {
    use super::without_numbers;

    #[test]
    fn numbered_files_are_of_one_class() {
        assert_eq!(without_numbers("db/000012.log"), "db/#.log");
        assert_eq!(without_numbers("MANIFEST-000004"), "MANIFEST-#");
        assert_eq!(without_numbers("objects/3f/a9c0é.tmp"), "objects/#/#.tmp");
        assert_eq!(without_numbers("kv.db-wal"), "kv.db-wal");
    }
}
