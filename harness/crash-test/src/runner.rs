//! A crash test, seen from outside: the program starts itself inside the lab, as the engine, and waits for the results.

use std::ffi::OsString;
use std::io;
use std::path::Path;
use std::process::ExitCode;

use jiff::Timestamp;
use nemesis::lab::{self, EngineCommand};
use record::exit_code::HARNESS_FAILURE;
use record::results::Results;
use record::store::{RunDirectory, Store, files};
use report::progress_bar::ProgressMode;

use crate::sandbox::init;
use crate::{Settings, engine};

/// The first argument of the process inside the lab.
const ENGINE_ROLE: &str = "crash-engine";

/// The directory of a store that has the crash tests.
const KIND: &str = "crash";

/// The file that passes the settings to the engine.
const SETTINGS_FILE: &str = "settings.json";

/// The progress modes as arguments of the engine.
const PROGRESS: [(&str, ProgressMode); 3] =
    [("auto", ProgressMode::Auto), ("plain", ProgressMode::Plain), ("none", ProgressMode::None)];

/// A crash test that has ended.
#[derive(Debug)]
pub struct Finished {
    pub directory: RunDirectory,
    pub results: Results,
}

/// Runs a crash test, and keeps it in `store`. The caller must have one thread, and its `main` must call [`entry`] and `lab::entry`.
pub fn run(settings: &Settings, store: &Store, progress: ProgressMode) -> io::Result<Finished> {
    lab::check_disks().map_err(io::Error::other)?;
    lab::can_isolate().map_err(io::Error::other)?;
    let directory = store.create(KIND, settings.seed, Timestamp::now())?;
    files::write(&directory.path().join(SETTINGS_FILE), files::json(settings)?)?;
    let (progress, _) = PROGRESS.iter().find(|(_, mode)| *mode == progress).expect("all modes are listed");
    let args = vec![ENGINE_ROLE.into(), directory.path().into(), progress.into()];
    let code = lab::confine(&EngineCommand { args, env: Vec::new() }).map_err(io::Error::other)?;
    let results = match files::optional(Results::read(&directory.results()))? {
        Some(results) => results,
        None if lab::termination_requested() => {
            let results = engine::interrupted(settings);
            results.write(&directory.results())?;
            results
        }
        None => return Err(io::Error::other(format!("the test ended with code {code} and no results"))),
    };
    files::write(&directory.report(), report::page::crash_test_page(&results))?;
    Ok(Finished { directory, results })
}

/// Runs the process of a crash test that the first argument names, if it names one. Call it first in `main`.
pub fn entry() -> Option<ExitCode> {
    let args: Vec<OsString> = std::env::args_os().skip(1).collect();
    let done = match args.as_slice() {
        [role, view] if role == init::ROLE => init::run(view),
        [role, directory, progress] if role == ENGINE_ROLE => {
            let (_, progress) = PROGRESS.iter().find(|(name, _)| progress == name)?;
            run_engine(Path::new(directory), *progress)
        }
        _ => return None,
    };
    Some(match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("tribunal: {error}");
            ExitCode::from(HARNESS_FAILURE)
        }
    })
}

fn run_engine(directory: &Path, progress: ProgressMode) -> io::Result<()> {
    let settings = files::read_json(&directory.join(SETTINGS_FILE))?;
    let results = engine::run(&settings, directory, progress)?;
    results.write(&RunDirectory::open(directory).results())
}
