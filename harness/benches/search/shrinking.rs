//! Measures how far `tribunal shrink` gets with the failing run of a search.

use std::error::Error;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};

pub(crate) const BUDGET: &str = "2m";

/// The goal is at most two faults more than the bug needs. This many meet it for any bug that needs at least one.
const FAULTS_ENOUGH: u64 = 3;

/// The size of a case, some time after shrinking has begun.
#[derive(Clone, Copy)]
struct Size {
    faults: u64,
    after: Duration,
}

/// Runs `shrink` until it has few enough faults. Returns the cells of its row: the faults up to the anomaly, those left, and the time.
pub(crate) fn measure(mut shrink: Command) -> Result<String, Box<dyn Error>> {
    let began = Instant::now();
    let mut child = shrink.stdout(Stdio::null()).stderr(Stdio::piped()).spawn()?;
    let mut lines = BufReader::new(child.stderr.take().expect("it is piped")).lines().map_while(Result::ok);
    let mut sizes =
        lines.by_ref().filter_map(|line| Some(Size { faults: faults_in(&line)?, after: began.elapsed() }));
    let first = sizes.next().ok_or("shrink has printed no size")?;
    let mut smallest = first;
    while FAULTS_ENOUGH < smallest.faults
        && let Some(size) = sizes.next()
    {
        if size.faults < smallest.faults {
            smallest = size;
        }
    }
    kill_process(Pid::from_child(&child), Signal::INT)?;
    lines.for_each(drop);
    child.wait()?;
    Ok(format!("{} | {} | {:.0} s", first.faults, smallest.faults, smallest.after.as_secs_f64()))
}

/// The first number of a line such as `7 faults, 6 clients, 16.7 s, 8 cases tried`.
fn faults_in(line: &str) -> Option<u64> {
    line.strip_suffix(" tried")?.split(' ').next()?.parse().ok()
}
