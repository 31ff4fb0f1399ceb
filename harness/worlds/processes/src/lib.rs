//! What runs of real and of simulated processes have in common, and how this program runs cases side by side.
//!
//! A [`Runner`](runner::Runner) runs cases in one kind of world, and returns every outcome as a value. Series, campaigns, `shrink` and
//! `explain` know only that trait, and wait for their child processes in a [`Pool`](pool::Pool).

#[cfg(target_os = "linux")]
pub mod clients;
#[cfg(target_os = "linux")]
pub mod clues;
#[cfg(target_os = "linux")]
pub mod cluster;
pub mod hiding;
pub mod host;
pub mod interrupt;
#[cfg(target_os = "linux")]
pub mod judge;
pub mod pool;
pub mod progress;
pub mod runner;
pub mod stopwatch;
pub mod unfinished_run;
