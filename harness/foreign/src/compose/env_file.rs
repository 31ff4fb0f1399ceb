//! Reads files of variables: `.env`, and those that `env_file` names.

use std::collections::BTreeMap;
use std::path::Path;

use contract::user_file::ManifestError;

use super::draft::{Origin, read_text};
use super::interpolation::Variables;

/// Adds the variables of the file at `path` to `values`. A value can use the project's `variables`, and earlier ones.
pub(super) fn read(
    path: &Path,
    variables: &mut Variables,
    values: &mut BTreeMap<String, String>,
) -> Result<(), ManifestError> {
    let text = read_text(path)?;
    let mut rest = text.trim_start();
    while !rest.is_empty() {
        let error = |message: String| {
            Origin::file(path).at(1 + text[..text.len() - rest.len()].matches('\n').count()).error(message)
        };
        rest = statement(rest, variables, values).map_err(error)?.trim_start();
    }
    Ok(())
}

/// The variables of the file at `path`, up to its first line that only a shell understands.
pub(crate) fn variables_in(path: &Path) -> BTreeMap<String, String> {
    let mut values = BTreeMap::new();
    drop(read(path, &mut Variables::new(BTreeMap::new()), &mut values));
    values
}

/// Reads the comment or the assignment with which `text` begins. Returns what follows.
fn statement<'a>(
    text: &'a str,
    variables: &mut Variables,
    values: &mut BTreeMap<String, String>,
) -> Result<&'a str, String> {
    let (line, next_lines) = text.split_once('\n').unwrap_or((text, ""));
    if line.starts_with('#') {
        return Ok(next_lines);
    }
    let separator = line.find(['=', ':']);
    let name = line[..separator.unwrap_or(line.len())].trim();
    let name =
        name.strip_prefix("export").filter(|name| name.starts_with([' ', '\t'])).unwrap_or(name).trim();
    if name.is_empty() || !name.chars().all(|char| char.is_alphanumeric() || "_.-[]".contains(char)) {
        return Err(format!("{name:?} is not the name of a variable; write NAME=value"));
    }
    let Some(separator) = separator else {
        values.extend(variables.get(name).map(|value| (name.to_owned(), value.clone())));
        return Ok(next_lines);
    };
    let assigned = text[separator + 1..].trim_start_matches([' ', '\t']);
    let (value, rest) = match assigned.chars().next() {
        Some('\'') => quoted(&assigned[1..], '\'')?,
        Some('"') => {
            let (value, rest) = quoted(&assigned[1..], '"')?;
            (variables.fill(&value, values)?, rest)
        }
        _ => {
            let value = line[separator + 1..].trim_start();
            let value = value.split_once(" #").map_or(value, |(value, _)| value);
            (variables.fill(value.trim_end(), values)?, next_lines)
        }
    };
    variables.note_from_file(name, &value);
    values.insert(name.to_owned(), value);
    Ok(rest)
}

/// The text up to the closing `quote` without its escapes, and what follows. An escaped dollar sign becomes `$$`.
fn quoted(text: &str, quote: char) -> Result<(String, &str), String> {
    let mut value = String::new();
    let mut chars = text.chars();
    while let Some(char) = chars.next() {
        if char == quote {
            return Ok((value, chars.as_str()));
        }
        if char != '\\' {
            value.push(char);
            continue;
        }
        match (quote, chars.next()) {
            (_, None) => break,
            (_, Some(escaped)) if escaped == quote => value.push(quote),
            ('"', Some('n')) => value.push('\n'),
            ('"', Some('r')) => value.push('\r'),
            ('"', Some('t')) => value.push('\t'),
            ('"', Some('\\')) => value.push('\\'),
            ('"', Some('$')) => value.push_str("$$"),
            (_, Some(other)) => value.extend(['\\', other]),
        }
    }
    Err(format!("the quotation mark {quote} is not closed"))
}
