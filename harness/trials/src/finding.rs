//! The experiments behind a [finding](record::finding).
//!
//! * [`diagnose`] shrinks a failing run, finds the mildest faults and the moment that the failure needs, and measures how often
//!   variations of that case fail.
//! * [`Retest`] runs the same variations on another build, as many as that rate calls for.
//!
//! Any change of a program changes all timing after it, so one passing replay says nothing about a fix. Both
//! take their decisions in `statistics`, from a `sample` of `variations`.

mod checkout;
mod decisive;
mod diagnosis;
mod experiments;
mod file;
mod missed_check;
mod needed_messages;
mod probes;
mod promise;
mod reruns;
mod retest;
mod sample;
mod statistics;
mod subject;
mod variations;
mod window;

pub use checkout::current_manifest;
pub use decisive::add_decisive_steps;
pub use diagnosis::{Diagnosed, Effort, News, Request, Step, describe, diagnose};
pub use experiments::Resources;
pub use file::{localize, read, to_toml, write};
pub use probes::Moments;
pub use promise::take_build;
pub use retest::{Progress, RETEST_TIME, Reruns, Retest, Stage, first_symptom};
pub use subject::{Origin, Subject};
