//! Runs unmodified Linux programs deterministically: the same seed gives the same system calls, packets and files.
//!
//! A [`Simulation`] has hosts, each with its own namespaces, clock, disk and IP address. It traces their threads with ptrace and a seccomp
//! filter, and keeps one invariant:
//!
//! **At most one thread is not stopped, and no thread sleeps in the kernel.**
//!
//! So the kernel has no choice to make, and it keeps doing what it does well: memory, files, locks, pipes, epoll and the delivery of
//! signals. The simulation does the rest. It chooses the next thread, holds every system call that would block until it can complete,
//! answers every question about time and randomness, and carries TCP and UDP between the hosts.
//!
//! A *step* makes one thread's pending system call and runs the thread up to its next one. Computing takes no virtual time; a step takes
//! 2 us. Reads, writes and polls that need no decision are made without a stop; see `buffered`. Each host and each link has its own random stream and each host its own CPU, so a fault changes only what it reaches.
//!
//! This crate knows neither nodes nor schedules. All `unsafe` code is in the module `sys`.
#![cfg(all(target_os = "linux", target_arch = "x86_64"))]
#![deny(unsafe_code)]

mod buffered;
mod calls;
mod clock;
mod code;
mod cpu;
mod cpu_time;
mod cpuid;
pub mod debug;
mod descriptor;
mod devices;
mod disk;
mod error;
mod file_times;
mod filter;
mod hardware_rng;
mod host;
mod inotify;
mod inputs;
mod instructions;
mod launch;
mod namespaces;
mod net;
mod outputs;
mod procfs;
mod profile;
mod random;
mod readiness;
mod root_inodes;
mod segments;
mod simulation;
mod snapshot;
mod software;
mod spin;
#[expect(unsafe_code, reason = "fork, shared memory, and the system calls that nix and rustix lack")]
mod sys;
mod time;
mod trace;
mod tracee;
mod vdso;
mod watch;

pub use crate::calls::signals::Recipients;
pub use binaries::SourceFrame;
pub use clock::{MONOTONIC_AT_START, UNIX_TIME_AT_START};
pub use code::entries::{EnteredFunction, Entries};
pub use code::files::Binaries;
pub use code::stalls::{Site, StallId, StalledThread};
pub use cpu_time::cpu_time_of_ended_programs;
pub use cpuid::MaskedCpu;
pub use error::{Error, Obstacle};
pub use host::{Availability, Event, FullSpeed, HostConfig, HostId, IdleLoops, Preemption};
pub use inputs::Input;
pub use launch::{Program, Role, check};
pub use namespaces::{LAYER, MEMORY, STORAGE};
pub use net::{CapturedPacket, Hold, LinkConditions, LinkProbe, PacketKind, Traffic};
pub use outputs::{Effect, Output};
pub use profile::{Profile, ProgramCost};
pub use simulation::{Config, Forked, Simulation, Surroundings};
pub use software::{RootConfig, Software};
pub use trace::{CallLog, Divergence, Summary};
pub use watch::stacks::StackSamples;
pub use watch::{Action, Removal, ValueFinder, WatchConfig, WatchedCall};
