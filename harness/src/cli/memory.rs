//! Memory: amounts as people write them, such as `1GiB`, `512MiB` or a number of bytes, and what this machine has left.

use std::fs;
use std::path::Path;

use bytesize::ByteSize;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// A string that is not an amount of memory.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("an amount of memory is a number with a unit, such as 1GiB or 512MiB")]
pub struct InvalidAmount;

/// Reads an amount of memory, in bytes.
pub fn parse(text: &str) -> Result<u64, InvalidAmount> {
    let bytes = text.parse::<ByteSize>().map(|size| size.as_u64()).ok();
    bytes.filter(|bytes| 0 < *bytes).ok_or(InvalidAmount)
}

/// The default limit of a checker. It leaves room for the history, and for other programs.
pub(super) fn for_checkers() -> u64 {
    (left_here().unwrap_or(0) / 4).max(1 << 30)
}

/// Sets a memory limit from what this machine or container has left. Otherwise the OOM killer would end the process without a message.
pub(super) fn limit_to_machine() {
    let Some(left) = left_here() else { return };
    let limit = getrlimit(Resource::Data);
    if limit.current.is_none_or(|current| left < current) {
        // Without the limit everything still works, as long as there is memory.
        let _ = setrlimit(Resource::Data, Rlimit { current: Some(left), ..limit });
    }
}

/// How many bytes this process may still use.
fn left_here() -> Option<u64> {
    let machine = of_machine(&fs::read_to_string("/proc/meminfo").ok()?);
    let group = fs::read_to_string("/proc/self/cgroup").ok();
    let group = group.as_deref().and_then(|groups| groups.lines().find_map(|line| line.strip_prefix("0::/")));
    let group = group.and_then(|name| of_group(&Path::new("/sys/fs/cgroup").join(name)));
    machine.into_iter().chain(group).min()
}

/// Free memory and swap space, by `/proc/meminfo`.
fn of_machine(meminfo: &str) -> Option<u64> {
    let kib = |name: &str| {
        let rest = meminfo.lines().find_map(|line| line.strip_prefix(name))?;
        rest.trim_start_matches(':').trim().trim_end_matches(" kB").parse::<u64>().ok()
    };
    Some((kib("MemAvailable")? + kib("SwapFree")?) * 1024)
}

/// What a control group has left of its limit, if it has one. Its page cache does not count, because it can be reclaimed.
fn of_group(directory: &Path) -> Option<u64> {
    let max = fs::read_to_string(directory.join("memory.max")).ok()?.trim().parse::<u64>().ok()?;
    let used = fs::read_to_string(directory.join("memory.stat")).ok()?;
    let used = used.lines().find_map(|line| line.strip_prefix("anon ")?.parse::<u64>().ok())?;
    Some(max.saturating_sub(used))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_may_use_what_the_machine_and_its_group_have_left() {
        let meminfo = "MemTotal:  9 kB\nMemAvailable:    2000 kB\nSwapFree:  48 kB\n";
        assert_eq!(of_machine(meminfo), Some(2048 * 1024));
        let group = tempfile::tempdir().expect("there is room for temporary files");
        assert_eq!(of_group(group.path()), None);
        fs::write(group.path().join("memory.max"), "1000\n").expect("it can be written");
        fs::write(group.path().join("memory.stat"), "anon 400\nfile 590\n").expect("it can be written");
        assert_eq!(of_group(group.path()), Some(600));
    }
}
