//! The pages of the documentation. They are part of the program, so whoever installed it has those of its version.

use std::borrow::Cow;
use std::sync::LazyLock;

use pulldown_cmark::{CodeBlockKind, Event, OffsetIter, Options, Parser, Tag, TagEnd};

/// A page, or a file that pages name.
#[derive(Debug, Clone, Copy)]
pub struct Page {
    /// Its path within `docs`, `histories/docs` or `systems/docs`.
    pub path: &'static str,
    text: &'static str,
}

/// What `tribunal help NAME` prints: a whole page, or one section with its subsections.
#[derive(Debug, Clone)]
pub struct Topic {
    /// The name of the page, or the anchor of the section's heading.
    pub name: String,
    pub page: Page,
    text: &'static str,
}

/// All pages, those of the manual first. `build.rs` lists them.
pub const ALL: &[Page] = include!(concat!(env!("OUT_DIR"), "/pages.rs"));

/// All pages, and then all sections. If two have the same name, `help` prints the first.
pub static TOPICS: LazyLock<Vec<Topic>> = LazyLock::new(|| {
    let pages = ALL.iter().map(|&page| Topic { name: page.name().to_owned(), page, text: page.text });
    pages.chain(ALL.iter().filter(|page| page.is_markdown()).flat_map(|page| page.sections())).collect()
});

/// Pages that have another name than their file, because it says more, or is that of a command.
const NAMES: [(&str, &str); 3] = [
    ("README.md", "pages"),
    ("how-to/maelstrom.md", "maelstrom-programs"),
    ("reference/nemesis.md", "faults"),
];

/// Short names that messages and earlier releases use, each with the page or section that it stands for.
const SYNONYMS: [(&str, &str); 32] = [
    ("blind-spots", "coverage"),
    ("branches", "branches-and-snapshots"),
    ("builtin-workloads", "built-in-workloads"),
    ("checker", "how-histories-are-checked"),
    ("choose", "four-commands"),
    ("clients", "built-in-clients"),
    ("comparison", "compared-with-other-tools"),
    ("compose", "compose-files"),
    ("detection", "flaw-detection"),
    ("environment", "environment-variables"),
    ("exact-replay", "replay-a-run"),
    ("fix-a-bug", "fix"),
    ("json", "json-output"),
    ("kafka", "kafka-style-logs"),
    ("lab", "the-sandbox"),
    ("operate", "maintenance-and-upgrades"),
    ("process-simulation", "simulation"),
    ("real-bug", "is-it-a-real-bug"),
    ("roles", "services-and-roles"),
    ("runtimes", "supported-runtimes"),
    ("rust-protocols", "options-of-a-rust-test"),
    ("sandbox", "the-sandbox"),
    ("scenarios", "how-faults-are-chosen"),
    ("search-policy", "what-a-search-tries"),
    ("share", "share-a-failure"),
    ("simulate", "rust-protocols-and-built-in-systems"),
    ("stability", "what-is-stable"),
    ("systems", "real-systems"),
    ("understand", "debug"),
    ("unknown", "what-to-do-about-unknown"),
    ("unreached", "unreached-code"),
    ("your-workload", "tutorial-write-your-own-workload"),
];

impl Page {
    /// The word after `tribunal help`.
    pub fn name(self) -> &'static str {
        let special = NAMES.iter().find(|(path, _)| *path == self.path);
        special.map_or(file_name(self.path).trim_end_matches(".md"), |(_, name)| name)
    }

    /// False for an example file, such as a manifest.
    pub fn is_markdown(self) -> bool {
        self.path.ends_with(".md")
    }

    /// One topic for each heading below the title. It ends at the next heading of the same or a higher level.
    fn sections(self) -> Vec<Topic> {
        let headings = headings(self.text);
        let section = |(index, heading): (usize, &Heading)| {
            let next = headings[index + 1..].iter().find(|next| next.level <= heading.level);
            let end = next.map_or(self.text.len(), |next| next.start);
            Topic { name: anchor(heading.title), page: self, text: &self.text[heading.start..end] }
        };
        headings.iter().enumerate().map(section).collect()
    }
}

impl Topic {
    /// The page or section called `name`.
    pub fn named(name: &str) -> Option<&'static Self> {
        let synonym = SYNONYMS.iter().find(|(short, _)| *short == name);
        let name = synonym.map_or(name, |(_, full)| full);
        TOPICS.iter().find(|topic| topic.name == name)
    }

    /// Its text for a terminal: a link to a page or a section becomes the command that prints it.
    pub fn text(&self) -> Cow<'static, str> {
        if self.page.is_markdown() {
            Cow::Owned(without_tables(&with_commands(self.text, self.page)))
        } else {
            self.text.into()
        }
    }
}

struct Heading {
    /// The offset of its line in the page.
    start: usize,
    level: usize,
    title: &'static str,
}

/// The headings from `##` on. A line with a single `#` is the title of the page, or a comment in an example.
fn headings(text: &'static str) -> Vec<Heading> {
    let heading = |(newline, _): (usize, &str)| {
        let start = newline + 1;
        let (marks, title) = text[start..].lines().next()?.split_once(' ')?;
        Some(Heading { start, level: marks.len(), title })
    };
    text.match_indices("\n##").filter_map(heading).collect()
}

/// The name by which links refer to a heading, as on GitHub and in mdBook.
fn anchor(title: &str) -> String {
    let words = title.to_lowercase().replace(' ', "-");
    words.replace(|letter: char| !letter.is_alphanumeric() && !"-_".contains(letter), "")
}

/// `text` of `page` with each `[words](../reference/nemesis.md)` as `words (tribunal help faults)`. Images, and links to other files,
/// become their words.
fn with_commands(text: &str, page: Page) -> String {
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
        if let Some(name) = linked(target, page) {
            shown += &format!(" (tribunal help {name})");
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

/// The name for `tribunal help` of a link's target: that of its section, unless the name would print another one, or else that of its page.
fn linked(target: &str, from: Page) -> Option<&str> {
    let (path, anchor) = target.split_once('#').unwrap_or((target, ""));
    let file = file_name(if path.is_empty() { from.path } else { path });
    let page = ALL.iter().find(|page| file_name(page.path) == file)?;
    if Topic::named(anchor).is_some_and(|section| section.page.path == page.path) {
        return Some(anchor);
    }
    // Every directory has a README, and only one is a page.
    (file != "README.md").then(|| page.name())
}

fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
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
            assert!(Topic::named(program).is_some(), "{program}");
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
        let page = Topic::named("faults").expect("it is a page").page;
        let check = |text: &str, expected: &str| assert_eq!(with_commands(text, page), expected);
        check("[Churn](../reference/nemesis.md#churn)", "Churn (tribunal help churn)");
        check("[Churn](#churn)", "Churn (tribunal help churn)");
        check(
            "See [faults](../reference/nemesis.md), then [x].",
            "See faults (tribunal help faults), then [x].",
        );
        check("[build it](../../README.md)", "build it");
        check("[rclone](https://rclone.org) copies", "rclone (https://rclone.org) copies");
        check("`[a](b)` in [`c`](d.rs)", "`[a](b)` in `c`");
        check("![A run.](../run.svg)", "A run.");
        check("`cas` has `[old, new]`", "`cas` has `[old, new]`");
    }
}
