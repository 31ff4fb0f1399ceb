//! The commands that are proposed after a run. They repeat the options of the current command.

use std::path::Path;

use record::results::{Results, VerdictKind};
use record::store::RunDirectory;
use record::text::quoting::shell;

/// Number of runs to propose after a valid run.
const MORE_RUNS: u64 = 20;

/// The options for which a proposed command has its own values.
const REPLACED: [&str; 3] = ["--seed", "--runs", "--test-count"];

/// What to do after the run with these `results`: replay it, or try further seeds.
pub(crate) fn after(results: &Results, directory: Option<&RunDirectory>) -> String {
    match (results.verdict, directory) {
        (VerdictKind::Valid, _) => {
            let options = format!("--seed {} --runs {MORE_RUNS}", results.seed.wrapping_add(1));
            with_options(&options, std::env::args().skip(1))
        }
        (_, Some(directory)) => replay(directory.path()),
        (_, None) => same_with_seed(results.seed),
    }
}

/// Replays the run in `directory`.
pub(crate) fn replay(directory: &Path) -> String {
    format!("tribunal replay {}", shell(directory))
}

/// The current command, for a single run with `seed`.
pub(crate) fn same_with_seed(seed: u64) -> String {
    with_options(&format!("--seed {seed}"), std::env::args().skip(1))
}

/// The command with these `arguments`, and with other options for seed and count.
fn with_options(options: &str, arguments: impl Iterator<Item = String>) -> String {
    let mut words: Vec<String> = without_seed(arguments).iter().map(shell).collect();
    // What follows `--` belongs to the program under test.
    let end = words.iter().position(|word| word == "--").unwrap_or(words.len());
    words.insert(end, options.to_owned());
    format!("tribunal {}", words.join(" "))
}

fn without_seed(mut arguments: impl Iterator<Item = String>) -> Vec<String> {
    let mut words = Vec::new();
    while let Some(argument) = arguments.next() {
        match argument.split_once('=') {
            // What follows belongs to the program under test.
            None if argument == "--" => {
                words.push(argument);
                words.extend(&mut arguments);
            }
            None if REPLACED.contains(&argument.as_str()) => drop(arguments.next()),
            Some((option, _)) if REPLACED.contains(&option) => {}
            _ => words.push(argument),
        }
    }
    words
}

#[cfg(test)]
mod tests {
    use super::with_options;

    #[test]
    fn the_command_for_one_seed_is_the_same_but_for_seed_and_count() {
        let line =
            "run --world sim --seed 1 -n 5 -c 2n --test-count=9 -r 5 --keys 3 --schedule f.toml --runs 10";
        let arguments = line.split(' ').chain(["--store", "my runs"]).map(str::to_owned);
        let expected =
            "tribunal run --world sim -n 5 -c 2n -r 5 --keys 3 --schedule f.toml --store 'my runs' --seed 7";
        assert_eq!(with_options("--seed 7", arguments), expected);
        let arguments = ["maelstrom", "test", "--seed", "1", "--", "--runs", "3"].map(str::to_owned);
        let expected = "tribunal maelstrom test --seed 7 -- --runs 3";
        assert_eq!(with_options("--seed 7", arguments.into_iter()), expected);
    }
}
