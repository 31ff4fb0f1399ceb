//! No option is dropped in silence: it has an effect, it is refused, or a warning names it. `option_effects.txt` has the cases.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use clap::error::ErrorKind;
use clap::{Arg, Command, CommandFactory};
use tribunal::cli::Cli;

use crate::home::{Ended, Home};

const TABLE: &str = include_str!("option_effects.txt");
const FINDING: &str = include_str!("finding.toml");

/// Commands that start a single node or worker.
const INTERNAL: [&str; 3] = ["node", "try-inside", "worker"];

const REFUSED: i32 = 254;

/// A command line, and the options that are added to it one at a time.
struct Section {
    base: &'static str,
    preparations: Vec<&'static str>,
    rows: Vec<Row>,
}

struct Row {
    /// The option and its value, and perhaps further words.
    words: &'static str,
    effect: Effect,
}

/// What shows with the option, and not without it. The table explains each.
#[derive(Debug, Clone, Copy)]
enum Effect {
    Prints(&'static str),
    Omits(&'static str),
    Refuses(&'static str),
    Warns,
    Exits(i32),
    Writes { path: &'static str, text: &'static str },
    Changes(&'static str),
    TestedIn(&'static str),
    Unobserved,
}

/// A finished command, and the directory in which it ran.
struct Call {
    home: Home,
    ended: Ended,
}

#[test]
fn every_option_of_every_command_has_a_row() {
    let commands = commands();
    let mut covered = BTreeSet::new();
    for section in sections() {
        let name = section.command(&commands);
        covered.extend(section.rows.iter().map(|row| format!("{name} {}", row.option())));
    }
    let mut all = BTreeSet::new();
    for (name, command) in &commands {
        all.extend(command.get_arguments().filter_map(Arg::get_long).map(|long| format!("{name} --{long}")));
    }
    let different = Vec::from_iter(all.symmetric_difference(&covered));
    assert!(different.is_empty(), "only the program or only option_effects.txt has {different:#?}");
}

#[test]
fn a_test_that_a_row_names_has_the_option() {
    for row in sections().iter().flat_map(|section| &section.rows) {
        let Effect::TestedIn(file) = row.effect else { continue };
        let text = fs_err::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests").join(file));
        let text = text.expect("the test exists");
        let mut words = text.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '-');
        assert!(words.any(|word| word == row.option()), "{file} lacks {}", row.option());
    }
}

#[test]
#[ignore = "long"]
fn every_option_has_the_effect_in_its_row() {
    let mut wrong = Vec::new();
    for section in sections() {
        let rows = Vec::from_iter(section.rows.iter().filter(|row| row.effect.needs_call()));
        if rows.is_empty() {
            continue;
        }
        let without = section.call(&words(section.base));
        let again = section.call(&words(section.base));
        for row in rows {
            let with = section.call(&row.added_to(section.base));
            if !row.shows(&with, &without) || row.shows(&again, &without) {
                wrong.push(format!("{} {}: {:?}\n{:?}", section.base, row.words, row.effect, with.ended));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
}

/// Clap waives a `requires` if the required argument conflicts with one that is given.
#[test]
fn no_option_waives_what_another_one_requires() {
    let mut requirements = 0;
    for (name, mut command) in commands() {
        let arguments = Vec::from_iter(command.get_arguments().cloned());
        let mandatory = arguments.iter().filter(|argument| argument.is_required_set());
        let base = Vec::from_iter([name.clone()].into_iter().chain(mandatory.map(example)));
        let optional = Vec::from_iter(arguments.iter().filter(|argument| !argument.is_required_set()));
        let mut parse = |added: &[&Arg]| {
            let line = base.iter().cloned().chain(added.iter().copied().map(example));
            command.try_get_matches_from_mut(line).map(drop)
        };
        // Clap shows what an argument requires only in its errors.
        let missing_anyway = missing(&parse(&[]));
        for argument in &optional {
            let required = &missing(&parse(&[argument])) - &missing_anyway;
            if required.is_empty() {
                continue;
            }
            requirements += 1;
            for other in optional.iter().filter(|other| !required.contains(&usage(other))) {
                let is_refused = parse(&[argument, other]).is_err();
                assert!(
                    is_refused,
                    "{name}: with {}, {} needs no {required:?}",
                    usage(other),
                    usage(argument)
                );
            }
        }
    }
    assert!(0 < requirements);
}

/// Every command with its full name. Its arguments accept any value.
fn commands() -> Vec<(String, Command)> {
    let mut all = Vec::new();
    for command in Cli::command().get_subcommands().filter(|it| !INTERNAL.contains(&it.get_name())) {
        all.push((command.to_string(), command.clone()));
        all.extend(command.get_subcommands().map(|part| (format!("{command} {part}"), part.clone())));
    }
    let with_any_value = |argument: Arg| {
        if argument.get_action().takes_values() {
            argument.value_parser(clap::value_parser!(String))
        } else {
            argument
        }
    };
    all.into_iter().map(|(name, command)| (name, command.mut_args(with_any_value))).collect()
}

/// A word that gives `argument`.
fn example(argument: &Arg) -> String {
    match argument.get_long() {
        Some(long) if argument.get_action().takes_values() => format!("--{long}=x"),
        Some(long) => format!("--{long}"),
        None => "x".to_owned(),
    }
}

/// How an error names `argument`, without brackets and values.
fn usage(argument: &Arg) -> String {
    let value = || argument.get_value_names().into_iter().flatten().map(ToString::to_string).collect();
    argument.get_long().map_or_else(value, |long| format!("--{long}"))
}

/// The required arguments that were not given, as [`usage`] names them.
fn missing(parsed: &Result<(), clap::Error>) -> BTreeSet<String> {
    let Err(error) = parsed else { return BTreeSet::new() };
    if error.kind() != ErrorKind::MissingRequiredArgument {
        return BTreeSet::new();
    }
    let text = error.to_string();
    let listed = text.lines().skip(1).take_while(|line| !line.is_empty());
    let name = |line: &str| {
        line.trim().trim_start_matches('<').split(" <").next().map(|it| it.replace(['>', '.'], ""))
    };
    listed.filter_map(name).collect()
}

fn lines() -> impl Iterator<Item = &'static str> {
    TABLE.lines().filter(|line| !line.is_empty() && !line.starts_with('#'))
}

fn sections() -> Vec<Section> {
    let mut sections = Vec::new();
    for line in lines().filter(|line| !line.starts_with('>')) {
        if let Some(base) = line.strip_prefix("$ ") {
            sections.push(Section { base, preparations: Vec::new(), rows: Vec::new() });
            continue;
        }
        let section = sections.last_mut().expect("a command line comes first");
        match line.strip_prefix("after ") {
            Some(preparation) => section.preparations.push(preparation),
            None => section.rows.push(Row::parse(line)),
        }
    }
    sections
}

/// A directory with the files of the table.
fn home() -> Home {
    let home = Home::with(&[("stale.toml", FINDING), ("kept/stale.toml", FINDING)]);
    for file in lines().filter_map(|line| line.strip_prefix("> ")) {
        let (name, text) = file.split_once(' ').expect("a file has a name and a text");
        home.write(name, &(text.replace("\\n", "\n").replace("\\t", "\t") + "\n"));
    }
    home
}

fn words(line: &str) -> Vec<String> {
    shlex::split(line).expect("its quotes are closed")
}

/// The contents of the file at `path`, or of all files below it. `None` if nothing is there.
fn contents(path: &Path) -> Option<String> {
    match fs::read_dir(path) {
        Ok(entries) => Some(entries.flatten().filter_map(|entry| contents(&entry.path())).collect()),
        Err(_) => fs::read(path).ok().map(|bytes| String::from_utf8_lossy(&bytes).into_owned()),
    }
}

impl Section {
    fn command<'a>(&self, commands: &'a [(String, Command)]) -> &'a str {
        let names = commands.iter().map(|(name, _)| name.as_str());
        let fitting = names.filter(|name| format!("{} ", self.base).starts_with(&format!("{name} ")));
        fitting.max_by_key(|name| name.len()).expect("the line begins with a command")
    }

    fn call(&self, arguments: &[String]) -> Call {
        let home = home();
        for preparation in &self.preparations {
            let ended = home.run(preparation);
            assert!(ended.code < REFUSED, "{preparation}: {ended:?}");
        }
        let ended = Ended::of(home.command("").args(arguments));
        Call { home, ended }
    }
}

impl Row {
    fn parse(line: &'static str) -> Self {
        let (words, effect) = line.split_once(" => ").expect("a row has an effect");
        let (kind, rest) = effect.split_once(' ').unwrap_or((effect, ""));
        let effect = match kind {
            "prints" => Effect::Prints(rest),
            "omits" => Effect::Omits(rest),
            "refuses" => Effect::Refuses(rest),
            "warns" => Effect::Warns,
            "exits" => Effect::Exits(rest.parse().expect("an exit code is a number")),
            "writes" => {
                let (path, text) = rest.split_once(' ').unwrap_or((rest, ""));
                Effect::Writes { path, text }
            }
            "changes" => Effect::Changes(rest),
            "tested" => Effect::TestedIn(rest),
            "unobserved" if !rest.is_empty() => Effect::Unobserved,
            _ => panic!("{line}: unknown effect"),
        };
        Self { words, effect }
    }

    fn option(&self) -> &'static str {
        self.words.split([' ', '=']).next().expect("a row begins with its option")
    }

    /// The words of `base` with this option, in the place of the same option and its value if `base` has them.
    fn added_to(&self, base: &str) -> Vec<String> {
        let mut line = words(base);
        if let Some(index) = line.iter().position(|word| word == self.option()) {
            line.drain(index..=index + 1);
        }
        [line, words(self.words)].concat()
    }

    /// Whether `call` shows the effect, compared with a call of the `base` line.
    fn shows(&self, call: &Call, base: &Call) -> bool {
        let Ended { code, out, err } = &call.ended;
        let read = |call: &Call, path| contents(&call.home.path().join(path));
        let is_warning =
            |line: &str| line.contains("warning: ") && line.contains(&format!("{} ", self.option()));
        let has_warning = out.lines().chain(err.lines()).any(is_warning);
        match self.effect {
            Effect::Warns => has_warning,
            Effect::Refuses(text) => *code == REFUSED && err.contains(text),
            _ if has_warning => false,
            Effect::Prints(text) => *code != REFUSED && (out.contains(text) || err.contains(text)),
            Effect::Omits(text) => *code < REFUSED && !out.contains(text),
            Effect::Exits(expected) => *code == expected,
            Effect::Writes { path, text } => read(call, path).is_some_and(|written| written.contains(text)),
            Effect::Changes(path) => {
                read(call, path).is_some_and(|written| Some(written) != read(base, path))
            }
            Effect::TestedIn(_) | Effect::Unobserved => false,
        }
    }
}

impl Effect {
    const fn needs_call(self) -> bool {
        !matches!(self, Self::TestedIn(_) | Self::Unobserved)
    }
}
