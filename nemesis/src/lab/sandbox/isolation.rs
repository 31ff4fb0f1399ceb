//! How far the processes of a lab are isolated from the machine.

use std::fs;
use std::sync::OnceLock;

use nix::unistd::{Pid, getpid, getppid};

use super::role::Role;
use crate::lab::doctor::missing::MissingFeature;

/// How far the processes of a lab are isolated from the machine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Isolation {
    /// They have their own PID, mount and network namespaces.
    Separate,
    /// They share all of that with the machine, because this is missing.
    Shared(MissingFeature),
}

impl Isolation {
    /// That of the engine, which is the calling process. `None` outside of a lab.
    pub(crate) fn of_engine() -> Option<&'static Self> {
        static LEVEL: OnceLock<Option<Isolation>> = OnceLock::new();
        LEVEL.get_or_init(find).as_ref()
    }
}

/// Whether a supervisor, which is the calling process, is the first process of a namespace.
pub(crate) fn is_first_process() -> bool {
    getpid() == Pid::from_raw(1)
}

fn find() -> Option<Isolation> {
    let words = |pid: Pid| -> Vec<String> {
        let text = fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
        text.split(|byte| *byte == 0).map(|word| String::from_utf8_lossy(word).into_owned()).collect()
    };
    let has_role = |words: &[String], role: Role| words.get(1).is_some_and(|word| word == role.name());
    if has_role(&words(Pid::from_raw(1)), Role::Init) {
        return Some(Isolation::Separate);
    }
    // The subreaper is the engine's parent. Its arguments say why it is there.
    let parent = words(getppid());
    if !has_role(&parent, Role::Subreaper) {
        return None;
    }
    MissingFeature::parse(parent.get(3)?).map(Isolation::Shared)
}
