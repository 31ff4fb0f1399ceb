//! Says what the sandbox has withheld from a program that has failed, and which key of the manifest allows it.
//!
//! The evidence is the manifest's commands and the last lines that programs printed. Each sentence states only what is true of the
//! sandbox, because the program may have failed for another reason.

use std::collections::BTreeSet;
use std::env;
use std::path::{Path, PathBuf};

use contract::program_files::SEPARATORS;
use nemesis::lab::is_hidden;
use nemesis::programs::{Variables, program_directories};
use record::text::quoting::path as shown;

use crate::Package;

const SENTENCES_MAX: usize = 3;

/// How runtimes word `ENOENT`, `EROFS` and, under Landlock, `EACCES`, in lower case.
const MISSING: [&str; 6] =
    ["no such file", "not found", "not exist", "enoent", "cannot open", "unable to access"];
const READ_ONLY: [&str; 2] = ["read-only file system", "erofs"];
const DENIED: [&str; 2] = ["permission denied", "eacces"];

/// Programs have values of their own for these.
const OF_SHELL: [&str; 4] = ["PWD", "OLDPWD", "SHLVL", "HOSTNAME"];

/// `visible` is a directory that the programs were given beside those of the `package`.
pub(super) fn find<'a>(
    package: &Package,
    commands: impl Iterator<Item = &'a str>,
    printed: &str,
    visible: &Path,
) -> Vec<String> {
    let commands = Vec::from_iter(commands).join("\n");
    let private = package.manifest.services.iter().flat_map(|service| &service.private);
    let given = package.manifest.readable().chain(private).chain(&package.directory).map(PathBuf::as_path);
    let given = Vec::from_iter(given.chain([visible]));
    let is_withheld =
        |path: &Path| is_hidden(path) && !given.iter().any(|it| path.starts_with(it) || it.starts_with(path));

    let complaints = printed.lines().filter(|line| mentions(line, &MISSING) || mentions(line, &DENIED));
    let missed = complaints.flat_map(paths_in).filter(|path| path.exists());
    // A directory in a command, such as /run/mysqld, is more often made by that command.
    let named = paths_in(&commands).filter(|path| path.is_file()).chain(missed).map(Path::to_owned);
    let hidden = BTreeSet::from_iter(named.chain(missing_programs(printed)).filter(|path| is_withheld(path)));
    let mut sentences = Vec::from_iter(
        hidden
            .iter()
            .map(|path| format!("the sandbox hides {}; list its directory under `readable`", shown(path))),
    );
    sentences.extend(refused_writes(printed, visible).into_iter().filter(|path| !hidden.contains(*path)).map(|path| {
        format!("the sandbox lets no program write to {}; use {{data}}, or list its directory under `private`", shown(path))
    }));
    sentences.extend(
        withheld_variables(package, &commands, printed)
            .into_iter()
            .map(|name| format!("programs do not get your variable {name}; list it under `pass-env`")),
    );
    sentences.truncate(SENTENCES_MAX);
    sentences
}

fn mentions(line: &str, phrases: &[&str]) -> bool {
    let lower = line.to_lowercase();
    phrases.iter().any(|phrase| lower.contains(phrase))
}

fn paths_in(text: &str) -> impl Iterator<Item = &Path> {
    let words = text.split(|char| SEPARATORS.contains(&char) || ":,[]\u{2018}\u{2019}".contains(char));
    words.filter(|word| word.starts_with('/') && !word.starts_with("//")).map(Path::new)
}

/// Where the caller finds the programs that a shell has reported as `sh: 1: NAME: not found`.
fn missing_programs(printed: &str) -> Vec<PathBuf> {
    let names = printed
        .lines()
        .filter(|line| line.ends_with("not found"))
        .filter_map(|line| line.rsplit(": ").nth(1));
    let directories = program_directories();
    let place =
        |name: &str| directories.iter().map(|directory| directory.join(name)).find(|path| path.is_file());
    names.filter_map(place).collect()
}

/// A denial counts only if the caller could have written there.
fn refused_writes<'a>(printed: &'a str, own: &Path) -> BTreeSet<&'a Path> {
    let mut paths = BTreeSet::new();
    for line in printed.lines() {
        let is_read_only = mentions(line, &READ_ONLY);
        let is_denied = mentions(line, &DENIED);
        let refused = paths_in(line)
            .filter(|path| is_read_only || (is_denied && !path.starts_with(own) && may_write(path)));
        paths.extend(refused.last());
    }
    paths
}

fn may_write(path: &Path) -> bool {
    let existing = path.ancestors().find(|path| path.exists());
    existing.is_some_and(|path| rustix::fs::access(path, rustix::fs::Access::WRITE_OK).is_ok())
}

/// The caller's variables that a command expands, or that a program has named.
fn withheld_variables(package: &Package, commands: &str, printed: &str) -> BTreeSet<String> {
    let is_of_name = |char: char| char.is_ascii_alphanumeric() || char == '_';
    let expanded = commands
        .split('$')
        .skip(1)
        .filter_map(|rest| rest.trim_start_matches('{').split(|char| !is_of_name(char)).next());
    // Without an underscore, a word of a log such as USER is rarely a variable.
    let named = printed.split(|char| !is_of_name(char)).filter(|word| word.trim_matches('_').contains('_'));
    let manifest = &package.manifest;
    let given = Variables::in_sandbox(&manifest.pass_env);
    let is_given = |name: &str| {
        given.0.contains_key(name)
            || OF_SHELL.contains(&name)
            || manifest.services.iter().any(|service| service.env.contains_key(name))
    };
    let names = expanded.chain(named).filter(|name| !name.is_empty() && !is_given(name));
    names.filter(|name| env::var_os(name).is_some()).map(str::to_owned).collect()
}
