//! Where real processes cannot run a test and the simulation can, the error gives the command for the simulation.

use std::ffi::OsString;
use std::{env, io};

use campaign::series::Series;
use engine::config::test::WorldKind;
use record::text::quoting::shell;
use trials::Settings;

use crate::cli::CliError;

/// The `error` with which `series` has ended, and the hint if it applies.
pub(super) fn add_to(error: io::Error, series: &Series) -> CliError {
    let can_run = |world| {
        let template =
            Settings { world, ..series.settings.clone() }.template_of(series.template.test.system.clone());
        let case = template.ok().and_then(|template| template.case(series.template.test.seed, 0).ok());
        case.is_some_and(|case| trials::check(&[case], series.options).is_ok())
    };
    if series.settings.world == WorldKind::Real && !can_run(WorldKind::Real) && can_run(WorldKind::Sim) {
        CliError::harness(format!("{error}; or simulate the cluster: {}", in_simulation(env::args_os())))
    } else {
        error.into()
    }
}

fn in_simulation(mut words: impl Iterator<Item = OsString>) -> String {
    let mut kept = Vec::new();
    while let Some(word) = words.next() {
        if word == "--world" {
            words.next();
        } else if word != "--world=real" {
            kept.push(shell(word));
        }
    }
    // Everything after `--` is for the program under test.
    let end = kept.iter().position(|word| word == "--").unwrap_or(kept.len());
    kept.insert(end, "--world sim".to_owned());
    kept.join(" ")
}

#[cfg(test)]
mod tests {
    use super::in_simulation;

    #[test]
    fn the_command_differs_only_in_its_world() {
        let of = |words: &[&str]| in_simulation(words.iter().map(Into::into));
        assert_eq!(of(&["tribunal", "run", "-s", "a b.toml"]), "tribunal run -s 'a b.toml' --world sim");
        assert_eq!(of(&["tribunal", "run", "--world", "real", "-s", "vr"]), "tribunal run -s vr --world sim");
        assert_eq!(of(&["tribunal", "--world=real", "--", "x"]), "tribunal --world sim -- x");
    }
}
