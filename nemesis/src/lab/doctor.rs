//! Probes the features of this machine in a child process, and suggests a command for each missing one.

pub(super) mod feature;
pub(super) mod missing;
mod remedy;

use std::ffi::OsString;
use std::fs::OpenOptions;
use std::io;
use std::time::Duration;

use clocks::Clock;
use nix::sched::{CloneFlags, unshare};

use self::feature::Feature;
use self::missing::MissingFeature;
use super::error::LabError;
use super::network::host::limit_tcp_waits;
use super::network::nic::Nic;
use super::network::relay;
use super::network::tun::{TUN_DEVICE, Tun};
use super::node::clock;
use super::sandbox::role::Role;
use super::sandbox::{EngineCommand, confine_to_namespaces, share};

/// The result of probing a feature.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Outcome {
    Works,
    Missing(MissingFeature),
    /// It could not be probed, because it depends on this missing feature.
    Untried(Feature),
}

/// A feature of the machine, and the result of probing it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Probe {
    pub part: Feature,
    pub outcome: Outcome,
}

/// Probes all features in a child process. The caller may have threads.
pub fn probe_all() -> Result<Vec<Probe>, LabError> {
    let entered = run_child(Attempt::Enter)?;
    let probe = |part: Feature| {
        let outcome = match part {
            Feature::Users | Feature::Namespaces | Feature::Mounts => {
                entering_outcome(part, entered.as_ref())
            }
            Feature::Tun => inside_outcome(part, Attempt::EnterWithTun)?,
            Feature::Disks => inside_outcome(part, Attempt::EnterWithDisks)?,
            Feature::TcpWaits => inside_outcome(part, Attempt::EnterWithTcpWaits)?,
            Feature::Calls => run_child(Attempt::Share)?.map_or(Outcome::Works, Outcome::Missing),
            Feature::Clocks => match separation(entered.as_ref()) {
                Some(missing) => Outcome::Untried(missing),
                None => clock::check_machine().map_or_else(Outcome::Missing, |()| Outcome::Works),
            },
        };
        Ok(Probe { part, outcome })
    };
    Feature::ALL.into_iter().map(probe).collect()
}

/// Whether a lab can be opened here, with namespaces or without. Enters one completely and leaves it again.
///
/// # Errors
/// [`LabError::Missing`] with the first missing feature and its remedy.
pub fn check() -> Result<(), LabError> {
    match run_child(Attempt::Enter)? {
        Some(missing) if !missing.part.is_for_separation() || run_child(Attempt::Share)?.is_some() => {
            Err(missing.into())
        }
        _ => Ok(()),
    }
}

/// Whether the nodes of a lab have namespaces here, so that every fault is possible.
///
/// # Errors
/// [`LabError::Missing`] with the first missing feature and its remedy.
pub fn check_namespaces() -> Result<(), LabError> {
    run_child(Attempt::Enter)?.map_or(Ok(()), |missing| Err(missing.into()))
}

/// Whether nodes can have disks here that lose power and fail.
///
/// # Errors
/// [`LabError::Missing`] with the remedy.
pub fn check_disks() -> Result<(), LabError> {
    run_child(Attempt::EnterWithDisks)?.map_or(Ok(()), |missing| Err(missing.into()))
}

/// Whether nodes can have separate clocks here.
///
/// # Errors
/// [`LabError::Missing`] with the remedy.
pub fn check_clocks() -> Result<(), LabError> {
    // A program has either a separate clock or redirected connections.
    check_namespaces()?;
    clock::check_machine().map_err(LabError::from)
}

/// Whether TCP's retransmission timeout can be capped on this machine.
///
/// # Errors
/// [`LabError::Missing`] with the remedy.
pub fn check_tcp_waits() -> Result<(), LabError> {
    run_child(Attempt::EnterWithTcpWaits)?.map_or(Ok(()), |missing| Err(missing.into()))
}

/// The missing feature that keeps nodes from being isolated from the machine.
fn separation(missing: Option<&MissingFeature>) -> Option<Feature> {
    missing.map(|missing| missing.part).filter(|part| part.is_for_separation())
}

/// The outcome for `part`, derived from one attempt to enter a lab. The attempt stopped at a missing feature, or succeeded.
fn entering_outcome(part: Feature, stopped_at: Option<&MissingFeature>) -> Outcome {
    match stopped_at {
        Some(missing) if missing.part == part => Outcome::Missing(missing.clone()),
        Some(missing) if needs(part, missing.part) => Outcome::Untried(missing.part),
        Some(_) | None => Outcome::Works,
    }
}

/// The outcome for a `part` that is tried inside of a lab.
fn inside_outcome(part: Feature, attempt: Attempt) -> Result<Outcome, LabError> {
    Ok(match run_child(attempt)? {
        None => Outcome::Works,
        Some(missing) if missing.part == part => Outcome::Missing(missing),
        Some(missing) => match (part, open_device(TUN_DEVICE)) {
            // Tried separately, so that the user sees both remedies at once.
            (Feature::Tun, Err(error)) => Outcome::Missing(MissingFeature::of(Feature::Tun, &error)),
            _ => Outcome::Untried(missing.part),
        },
    })
}

fn needs(part: Feature, other: Feature) -> bool {
    let index = |wanted: Feature| Feature::ALL.iter().position(|part| *part == wanted);
    index(part) > index(other)
}

/// What a child process tries.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Attempt {
    Enter,
    /// Create the network interface of a host.
    Card,
    EnterWithTun,
    Tun,
    /// Give a program a separate clock.
    Clock,
    /// Read that clock.
    Time,
    EnterWithDisks,
    Disks,
    EnterWithTcpWaits,
    TcpWaits,
    /// Open a lab without namespaces.
    Share,
    Relay,
}

impl Attempt {
    const ALL: [Self; 12] = [
        Self::Enter,
        Self::Card,
        Self::EnterWithTun,
        Self::Tun,
        Self::Clock,
        Self::Time,
        Self::EnterWithDisks,
        Self::Disks,
        Self::EnterWithTcpWaits,
        Self::TcpWaits,
        Self::Share,
        Self::Relay,
    ];

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Enter => "enter",
            Self::Card => "card",
            Self::EnterWithTun => "enter-with-tun",
            Self::Tun => "tun",
            Self::Clock => "clock",
            Self::Time => "time",
            Self::EnterWithDisks => "enter-with-disks",
            Self::Disks => "disks",
            Self::EnterWithTcpWaits => "enter-with-tcp-waits",
            Self::TcpWaits => "tcp-waits",
            Self::Share => "share",
            Self::Relay => "relay",
        }
    }
}

/// Lets a child process try something, and returns what it found missing.
fn run_child(attempt: Attempt) -> Result<Option<MissingFeature>, LabError> {
    let doing = "look at the machine";
    let output = Role::Probe.command().arg(attempt.name()).output().map_err(LabError::os(doing))?;
    let missing = MissingFeature::parse(&String::from_utf8_lossy(&output.stdout));
    if missing.is_none() && !output.status.success() {
        let message = String::from_utf8_lossy(&output.stderr).trim().to_owned();
        return Err(LabError::Os(doing, io::Error::other(message)));
    }
    Ok(missing)
}

/// Runs in the child: makes the named attempt, and writes what is missing to standard output. `None` when the lab did not start it.
pub(super) fn run_probe(args: &[OsString]) -> Option<u8> {
    let (name, args) = args.split_first()?;
    let number = || args.first().and_then(|text| text.to_str()?.parse::<i64>().ok());
    let attempt = Attempt::ALL.into_iter().find(|attempt| name == attempt.name())?;
    let result = match attempt {
        Attempt::Enter => try_entering(Attempt::Card),
        Attempt::Card => try_in_new_network(|| Nic::create().map(drop)),
        Attempt::EnterWithTun => try_entering(Attempt::Tun),
        Attempt::Tun => try_in_new_network(|| Tun::create().map(drop)),
        Attempt::Clock => try_clock(number()?),
        Attempt::Time => clock::say_ahead(number()?).map_err(LabError::os("read a clock")),
        Attempt::EnterWithDisks => try_entering(Attempt::Disks),
        Attempt::EnterWithTcpWaits => try_entering(Attempt::TcpWaits),
        // The first process inside has a network of its own.
        Attempt::TcpWaits => limit_tcp_waits(Duration::from_secs(1)),
        Attempt::Share => try_sharing(),
        Attempt::Relay => relay::try_out().map_err(|error| MissingFeature::of(Feature::Calls, &error).into()),
        Attempt::Disks => {
            disks::can_mount().map_err(|error| MissingFeature::of(Feature::Disks, &error).into())
        }
    };
    match &result {
        Ok(()) => {}
        Err(LabError::Missing(missing)) => print!("{}", missing.format()),
        Err(error) => eprintln!("{error}"),
    }
    Some(u8::from(result.is_err()))
}

/// Makes another attempt inside of a lab.
fn try_entering(inside: Attempt) -> Result<(), LabError> {
    let args = [Role::Probe.name(), inside.name()].map(OsString::from).to_vec();
    confine_to_namespaces(&EngineCommand { args, env: Vec::new() }).map(drop)
}

/// Enters a lab without namespaces.
fn try_sharing() -> Result<(), LabError> {
    let args = [Role::Probe.name(), Attempt::Relay.name()].map(OsString::from).to_vec();
    let missing = MissingFeature { part: Feature::Namespaces, why: "-".to_owned(), remedy: "-".to_owned() };
    share(&EngineCommand { args, env: Vec::new() }, &missing).map(drop)
}

fn try_in_new_network(make: impl FnOnce() -> Result<(), LabError>) -> Result<(), LabError> {
    unshare(CloneFlags::CLONE_NEWNET)
        .map_err(|error| MissingFeature::of(Feature::Namespaces, &error.into()))?;
    make()
}

fn try_clock(number: i64) -> Result<(), LabError> {
    let clock = i32::try_from(number).map_err(io::Error::other).and_then(Clock::inherited);
    let read = clock.and_then(|clock| clock::start_reader(&clock));
    read.map_err(LabError::os("give a program a separate clock"))
}

fn open_device(path: &str) -> io::Result<()> {
    OpenOptions::new().read(true).write(true).open(path).map(drop)
}
