//! What the documents show is true: the program accepts their commands, and simulated runs print the screens that follow them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use clap::Parser;
use histories::AnomalyKind;
use tribunal::cli::Cli;

use crate::files::ending_in;
use crate::home::{Ended, Home, items, text};

/// A command in a code block of a document, and the screen that follows it, if there is one.
struct Example {
    page: PathBuf,
    command: String,
    screen: String,
}

impl Example {
    /// All examples in the README, in `docs`, and in `screens.md` beside this file.
    fn all() -> Vec<Self> {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        let mut pages = vec![root.join("README.md"), root.join("harness/tests/it/screens.md")];
        pages.extend(ending_in("md", &root.join("docs")));
        pages.iter().flat_map(|page| Self::of_page(page)).collect()
    }

    fn of_page(page: &Path) -> Vec<Self> {
        let text = std::fs::read_to_string(page).expect("the page can be read").replace("\\\n", " ");
        let lines: Vec<&str> = text.lines().collect();
        let commands = (0..lines.len()).filter_map(|at| Some((at, command(lines[at])?)));
        let example = |(at, command): (usize, &str)| Self {
            page: page.to_owned(),
            command: command.to_owned(),
            screen: screen(&lines[at + 1..]),
        };
        commands.map(example).collect()
    }
}

fn command(line: &str) -> Option<&str> {
    let code = line.strip_prefix("    ")?;
    let code = code.trim_start_matches("$ ").trim_start_matches("time ");
    let command = code.split(" | ").next()?;
    command.starts_with("tribunal ").then_some(command)
}

/// What stands in the same code block as the command before `lines`, after an empty line.
fn screen(lines: &[&str]) -> String {
    let in_block = lines.iter().take_while(|line| line.is_empty() || line.starts_with("    "));
    let block: Vec<&str> = in_block.copied().collect();
    if block.first() == Some(&"") { block.join("\n") } else { String::new() }
}

#[test]
fn the_program_accepts_every_command_of_the_documents() {
    let examples = Example::all();
    assert!(50 < examples.len(), "only {} commands were found", examples.len());
    for Example { page, command, .. } in examples {
        if let Err(error) = Cli::try_parse_from(words_for_any_machine(&command)) {
            panic!("{}: {command}\n{error}", page.display());
        }
    }
}

/// The words of `command`, with `pb` for systems that may be missing here, and a number for a variable.
fn words_for_any_machine(command: &str) -> Vec<String> {
    let mut words = shlex::split(&command.replace("$SHARD", "0")).expect("all quotes are closed");
    for at in 1..words.len() {
        if ["--system", "try"].contains(&words[at - 1].as_str()) {
            "pb".clone_into(&mut words[at]);
        }
        if words[at - 1] == "--workload" && words[at].ends_with(".toml") {
            words[at] = format!("{}/engine/workloads/{}", env!("CARGO_MANIFEST_DIR"), words[at]);
        }
    }
    words
}

#[test]
#[ignore = "long"]
fn simulated_runs_print_the_screens_of_the_documents() {
    let mut examples = Example::all();
    let is_simulated = |command: &str| command.starts_with("tribunal run --world sim ");
    examples.retain(|example| is_simulated(&example.command) && !example.screen.trim().is_empty());
    assert!(5 <= examples.len(), "only {} screens were found", examples.len());
    examples.truncate(skipped::by_size(2, examples.len()));
    for Example { page, command, screen } in examples {
        let Ended { out, .. } = Home::new().run(command.trim_start_matches("tribunal "));
        // Documents break long lines as terminals do.
        let [shown, printed] =
            [&screen, &out].map(|text| text.split_whitespace().collect::<Vec<_>>().join(" "));
        assert!(printed.starts_with(&shown), "{}: {command}\nprints now:\n{out}", page.display());
    }
}

/// The Markdown files of the repository, outside build output and stores of runs.
fn markdown_files(directory: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs_err::read_dir(directory).expect("the directory can be read") {
        let entry = entry.expect("the directory can be read");
        let path = entry.path();
        let is_directory = entry.file_type().expect("the entry exists").is_dir();
        if is_directory && !["target", "store", ".git"].iter().any(|name| path.ends_with(name)) {
            files.extend(markdown_files(&path));
        } else if path.extension().is_some_and(|extension| extension == "md") {
            files.push(path);
        }
    }
    files
}

/// The anchors that GitHub gives to the headings of `text`.
fn anchors(text: &str) -> Vec<String> {
    let headings = text.lines().filter(|line| line.starts_with('#'));
    let anchor = |heading: &str| {
        let title = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
        title.replace(|letter: char| !letter.is_alphanumeric() && !"-_".contains(letter), "")
    };
    headings.map(anchor).collect()
}

#[test]
fn every_link_leads_to_a_file_and_a_heading() {
    let pages = markdown_files(&Path::new(env!("CARGO_MANIFEST_DIR")).join(".."));
    assert!(30 < pages.len(), "only {} pages were found", pages.len());
    for page in pages {
        let text = fs_err::read_to_string(&page).expect("the page can be read");
        let links = text.split("](").skip(1).filter_map(|rest| rest.split(')').next());
        for link in links.filter(|link| !link.contains("://")) {
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let target = if file.is_empty() { page.clone() } else { page.with_file_name(file) };
            assert!(target.exists(), "{}: {link} does not exist", page.display());
            if !anchor.is_empty() {
                let anchors = anchors(&fs_err::read_to_string(&target).expect("the target is text"));
                assert!(anchors.iter().any(|it| it == anchor), "{}: {link} has no heading", page.display());
            }
        }
    }
}

#[test]
fn the_table_of_anomalies_lists_every_kind() {
    let page = include_str!("../../../docs/reference/verdicts.md");
    let (_, page) = page.split_once("\n## Anomalies\n").expect("the page ends with that section");
    let rows = page.lines().filter_map(|line| line.strip_prefix("| `")?.split('`').next());
    let listed: BTreeSet<&str> = rows.collect();
    let kinds: BTreeSet<&str> = AnomalyKind::ALL.iter().map(|kind| kind.name()).collect();
    assert_eq!(listed, kinds);
}

#[test]
#[ignore = "long"]
fn the_example_of_a_schedule_can_be_run() {
    let page = include_str!("../../../docs/reference/nemesis.md");
    let example = page.split("```toml\n").nth(1).and_then(|rest| rest.split("```").next());
    let home = Home::with(&[("faults.toml", example.expect("the page has an example"))]);
    let run =
        "run --world sim --system pb --workload append --schedule faults.toml --rate 20 --seed 1 --json";
    let results = home.run(run).json();
    let faults = items(&results["faults"]).filter(|fault| fault["verified"] == true);
    let names: BTreeSet<&str> = faults.map(|fault| text(&fault["fault"])).collect();
    assert!(names.is_superset(&["primary-from-service", "kill", "single-link"].into()), "{names:?}");
}
