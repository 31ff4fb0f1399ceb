//! What tests need of the machine. Each function skips the current test if something is missing.

use std::process::ExitCode;
use std::sync::LazyLock;

use nemesis::lab;
use nemesis::programs::is_installed;

use super::DOCTOR;
use super::runner::{is_root, this_binary};

/// A lab with namespaces.
pub(crate) fn lab() {
    static CHECK: LazyLock<Result<(), String>> = LazyLock::new(|| ask_doctor("namespaces"));
    skipped::require("lab", CHECK.as_ref());
}

/// A lab, with or without namespaces.
pub(crate) fn real_runs() {
    static CHECK: LazyLock<Result<(), String>> = LazyLock::new(|| ask_doctor("any"));
    skipped::require("real-runs", CHECK.as_ref());
}

pub(crate) fn simulated_processes() {
    if !cfg!(target_arch = "x86_64") {
        skipped::stop("process-simulation", "it needs x86-64");
    }
    lab();
}

pub(crate) fn fuse() {
    skipped::require("fuse", lab::check_disks());
}

pub(crate) fn root() {
    if !is_root() {
        skipped::stop("root", "only root can switch to another user");
    }
}

pub(crate) fn python() {
    program("python3", "python3");
}

/// `need` is the name by which `.ci/may-skip` knows the `program`.
pub(crate) fn program(need: &str, program: &str) {
    if !is_installed(program) {
        skipped::stop(need, format!("{program} is not installed"));
    }
}

/// Prints what the machine lacks for this `kind` of lab. The check needs a process with one thread.
pub(crate) fn doctor(kind: &str) -> ExitCode {
    let check = if kind == "namespaces" { lab::check_namespaces() } else { lab::check() };
    if let Err(error) = check {
        eprintln!("{error}");
    }
    ExitCode::SUCCESS
}

fn ask_doctor(kind: &str) -> Result<(), String> {
    let output = this_binary().args([DOCTOR, kind]).output().expect("this binary can start itself");
    let missing = String::from_utf8_lossy(&output.stderr).trim().to_owned();
    assert!(output.status.success(), "the doctor failed: {missing}");
    if missing.is_empty() { Ok(()) } else { Err(missing) }
}
