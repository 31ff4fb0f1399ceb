//! The pages of the documentation. They are part of the program, so whoever installed it has those of its version.

use std::borrow::Cow;

use pulldown_cmark::{CodeBlockKind, Event, OffsetIter, Options, Parser, Tag, TagEnd};

/// A page, or a file that pages name.
#[derive(Debug, Clone, Copy)]
pub struct Page {
    /// Its path within `docs`, `histories/docs` or `systems/docs`.
    pub path: &'static str,
    text: &'static str,
}

/// All pages. `build.rs` lists them.
pub const ALL: &[Page] = include!(concat!(env!("OUT_DIR"), "/pages.rs"));

/// Pages that have another name than their file, because it says more, or is that of a command.
const NAMES: [(&str, &str); 5] = [
    ("README.md", "pages"),
    ("how-to/maelstrom.md", "maelstrom-programs"),
    ("reference/any-system.md", "manifest"),
    ("reference/campaign.md", "campaigns"),
    ("reference/nemesis.md", "faults"),
];

/// The names of pages that were merged into others, each with the page that has its text.
const MERGED: [(&str, &str); 4] = [
    ("blind-spots", "coverage"),
    ("search-policy", "searching"),
    ("simulate", "simulation"),
    ("unknown", "verdicts"),
];

impl Page {
    /// The word after `tribunal help`.
    pub fn name(self) -> &'static str {
        let special = NAMES.iter().find(|(path, _)| *path == self.path);
        let file = self.path.rsplit('/').next().unwrap_or(self.path);
        special.map_or(file.trim_end_matches(".md"), |(_, name)| name)
    }

    /// The page called `name`, or the one into which it was merged.
    pub fn named(name: &str) -> Option<Self> {
        let merged = MERGED.iter().find(|(former, _)| *former == name);
        let name = merged.map_or(name, |(_, current)| current);
        ALL.iter().copied().find(|page| page.name() == name)
    }

    /// Its text for a terminal: a link to another page becomes the command that prints that page.
    pub fn text(self) -> Cow<'static, str> {
        if self.path.ends_with(".md") {
            Cow::Owned(without_tables(&with_commands(self.text)))
        } else {
            self.text.into()
        }
    }
}

/// `text` with each `[words](../reference/nemesis.md)` as `words (tribunal help faults)`. Images, and links to other files, become their words.
fn with_commands(text: &str) -> String {
    let mut shown = String::new();
    let mut copied = 0;
    let mut events = parse(text);
    while let Some((event, range)) = events.next() {
        let Event::Start(tag) = event else { continue };
        let (Tag::Link { dest_url: target, .. } | Tag::Image { dest_url: target, .. }) = &tag else {
            continue;
        };
        shown += &text[copied..range.start];
        shown += content(text, &mut events, tag.to_end());
        if let Some(page) = linked(target) {
            shown += &format!(" (tribunal help {})", page.name());
        } else if target.contains("://") {
            shown += &format!(" ({target})");
        }
        copied = range.end;
    }
    shown + &text[copied..]
}

/// `text` with each row of a table as a term, followed by its other cells. Fenced code is indented, so that it is not wrapped.
fn without_tables(text: &str) -> String {
    let mut shown = String::new();
    let mut copied = 0;
    let mut events = parse(text);
    while let Some((event, range)) = events.next() {
        let block = match event {
            Event::Start(Tag::Table(_)) => definitions(text, &mut events),
            Event::Start(Tag::CodeBlock(CodeBlockKind::Fenced(_))) => {
                textwrap::indent(content(text, &mut events, TagEnd::CodeBlock), "    ").trim_end().to_owned()
            }
            _ => continue,
        };
        shown += &text[copied..range.start];
        shown += &block;
        copied = range.end;
    }
    shown + &text[copied..]
}

fn parse(text: &str) -> OffsetIter<'_> {
    Parser::new_ext(text, Options::ENABLE_TABLES).into_offset_iter()
}

/// The part of `text` within the element that has just begun. Its `events` are consumed up to its `end`.
fn content<'a>(text: &'a str, events: &mut OffsetIter<'_>, end: TagEnd) -> &'a str {
    let ranges = events.take_while(|(event, _)| *event != Event::End(end)).map(|(_, range)| range);
    &text[ranges.reduce(|first, last| first.start..last.end).unwrap_or_default()]
}

/// The rows of the table that has just begun.
fn definitions(text: &str, events: &mut OffsetIter<'_>) -> String {
    let mut shown = String::new();
    let mut head = Vec::new();
    let mut row = Vec::new();
    for (event, range) in events {
        match event {
            Event::Start(Tag::TableCell) => row.push(text[range].trim().replace("\\|", "|")),
            Event::End(TagEnd::TableHead) => head = std::mem::take(&mut row),
            Event::End(TagEnd::TableRow) => shown += &definition(&head, &std::mem::take(&mut row)),
            Event::End(TagEnd::Table) => break,
            _ => {}
        }
    }
    shown
}

/// A table with more than two columns needs their names.
fn definition(head: &[String], row: &[String]) -> String {
    let line = |(column, (name, cell)): (usize, (&String, &String))| match column {
        _ if cell.is_empty() => String::new(),
        0 => format!("{cell}\n"),
        _ if head.len() == 2 || name.is_empty() => format!("  {cell}\n"),
        _ => format!("  {name}: {cell}\n"),
    };
    head.iter().zip(row).enumerate().map(line).collect()
}

/// The page to which a link leads.
fn linked(target: &str) -> Option<Page> {
    let path = target.split('#').next()?.trim_start_matches("../");
    let file = |path: &str| path.rsplit('/').next().map(str::to_owned);
    // Every directory has a README, and only one is a page.
    ALL.iter().copied().find(|page| !path.ends_with("README.md") && file(page.path) == file(path))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_programs_that_an_example_manifest_starts_are_pages_too() {
        let examples = ALL.iter().filter(|page| page.path.ends_with(".toml"));
        let words = examples.flat_map(|page| page.text.split([' ', '"', '\'', '\n']));
        let programs: Vec<&str> = words.filter(|word| word.ends_with(".py")).collect();
        assert!(programs.contains(&"redis-waitaof.py"), "{programs:?}");
        for program in programs {
            assert!(Page::named(program).is_some(), "{program}");
        }
    }

    #[test]
    fn tables_become_lists() {
        let table = "| key | meaning | default |\n|---|---|---|\n| `a` | x \\| y | 1 |\n| `b` | z | |\n";
        assert_eq!(without_tables(table), "`a`\n  meaning: x | y\n  default: 1\n`b`\n  meaning: z\n");
    }

    #[test]
    fn fenced_code_is_indented() {
        assert_eq!(
            without_tables("Run:\n\n```sh\n| a\nb\n```\n\nThen\n"),
            "Run:\n\n    | a\n    b\n\nThen\n"
        );
    }

    #[test]
    fn links_become_commands_or_words() {
        let check = |text: &str, expected: &str| assert_eq!(with_commands(text), expected);
        check(
            "See [faults](../reference/nemesis.md#families), then [x].",
            "See faults (tribunal help faults), then [x].",
        );
        check("[build it](../../README.md)", "build it");
        check("[rclone](https://rclone.org) copies", "rclone (https://rclone.org) copies");
        check("`[a](b)` in [`c`](d.rs)", "`[a](b)` in `c`");
        check("![A run.](../run.svg)", "A run.");
        check("`cas` has `[old, new]`", "`cas` has `[old, new]`");
    }
}
