//! Limits the memory and the open files of a node's processes, relative to their current use (see `prlimit(2)`).
//!
//! Only soft limits are changed, so an unprivileged user can restore them. A process inherits the limits of its parent.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;

use libc::rlimit;
use procfs_core::process::{LimitValue, Limits, Status};

use super::processes;
use super::state::{numbered_entries, read_process};

/// A resource that can be limited.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Resource {
    /// Private writable memory, in bytes.
    Memory,
    /// Open files, connections and the like.
    Descriptors,
}

/// The limits that processes had before.
#[derive(Debug, Default)]
pub(crate) struct Rlimits(BTreeMap<Resource, BTreeMap<u32, u64>>);

impl Resource {
    fn id(self) -> libc::__rlimit_resource_t {
        match self {
            Self::Memory => libc::RLIMIT_DATA,
            Self::Descriptors => libc::RLIMIT_NOFILE,
        }
    }

    /// The soft limit of the process with this directory of `/proc`.
    fn soft_limit(self, process: &Path) -> Option<u64> {
        let limits: Limits = read_process(process.join("limits"))?;
        let limit = match self {
            Self::Memory => limits.max_data_size,
            Self::Descriptors => limits.max_open_files,
        };
        Some(match limit.soft_limit {
            LimitValue::Unlimited => u64::MAX,
            LimitValue::Value(value) => value,
        })
    }

    /// The limit with which the process with this directory of `/proc` can have `more` than it has. `None` when it is dead, or may not be
    /// examined.
    fn limit(self, process: &Path, more: u64) -> Option<u64> {
        match self {
            Self::Memory => {
                let used_kib = read_process::<Status>(process.join("status"))?.vmdata?;
                Some((used_kib << 10).saturating_add(more))
            }
            Self::Descriptors => {
                let open: BTreeSet<u64> =
                    numbered_entries(&process.join("fd")).map(|(number, _)| u64::from(number)).collect();
                (!open.is_empty()).then(|| limit_of_descriptors(&open, more))
            }
        }
    }
}

impl Rlimits {
    /// Lets every process of the node of this supervisor have `more` than it has now, except for those that `is_spared` names.
    pub(crate) fn lower(&mut self, resource: Resource, more: u64, is_spared: impl Fn(u32, &Path) -> bool) {
        self.restore(resource);
        let former = self.0.entry(resource).or_default();
        // A process that was started meanwhile may still have the usual limit.
        while let Some((pid, process)) =
            processes::others().into_iter().find(|(pid, _)| !former.contains_key(pid))
        {
            let lowered = match resource.limit(&process, more) {
                Some(limit) if !is_spared(pid, &process) => {
                    replace(pid, resource, |now| now.rlim_cur.min(limit))
                }
                Some(_) | None => replace(pid, resource, |now| now.rlim_cur),
            };
            // A process that is gone has no limit.
            former.insert(pid, lowered.unwrap_or(0));
        }
    }

    /// Gives every process the limit that it had. One that was started since gets the greatest.
    pub(crate) fn restore(&mut self, resource: Resource) {
        let former = self.0.remove(&resource).unwrap_or_default();
        let Some(&greatest) = former.values().max() else { return };
        for (pid, _) in processes::others() {
            let soft = former.get(&pid).copied().unwrap_or(greatest);
            // Fails only when the process is gone.
            let _ = replace(pid, resource, |now| soft.max(now.rlim_cur).min(now.rlim_max));
        }
    }
}

/// Whether a process of the node with this supervisor has a lower limit than the supervisor.
pub(crate) fn is_lowered(supervisor: u32, resource: Resource) -> bool {
    let Some(usual) = resource.soft_limit(Path::new(&format!("/proc/{supervisor}"))) else { return false };
    processes::of(supervisor)
        .iter()
        .any(|(_, process)| resource.soft_limit(process).is_some_and(|limit| limit < usual))
}

/// The soft limit of a process on file locks, which is replaced if there is a `new` one.
pub(super) fn soft_limit_of_locks(pid: u32, new: Option<u64>) -> io::Result<u64> {
    let mut former = rlimit { rlim_cur: 0, rlim_max: 0 };
    set(pid, libc::RLIMIT_LOCKS, None, Some(&mut former))?;
    if let Some(rlim_cur) = new {
        set(pid, libc::RLIMIT_LOCKS, Some(&rlimit { rlim_cur, ..former }), None)?;
    }
    Ok(former.rlim_cur)
}

/// Replaces the soft limit of a process, and returns the former one.
fn replace(pid: u32, resource: Resource, soft: impl FnOnce(&rlimit) -> u64) -> io::Result<u64> {
    let resource = resource.id();
    let mut former = rlimit { rlim_cur: 0, rlim_max: 0 };
    set(pid, resource, None, Some(&mut former))?;
    let limit = rlimit { rlim_cur: soft(&former), ..former };
    set(pid, resource, Some(&limit), None)?;
    Ok(former.rlim_cur)
}

fn set(
    pid: u32,
    resource: libc::__rlimit_resource_t,
    new: Option<&rlimit>,
    old: Option<&mut rlimit>,
) -> io::Result<()> {
    let new = new.map_or(std::ptr::null(), std::ptr::from_ref);
    let old = old.map_or(std::ptr::null_mut(), std::ptr::from_mut);
    // SAFETY: each pointer is null or valid for the call.
    match unsafe { libc::prlimit(pid.cast_signed(), resource, new, old) } {
        0 => Ok(()),
        _ => Err(io::Error::last_os_error()),
    }
}

/// The kernel allocates the lowest free descriptor below the limit. It also rejects a `poll(2)` with more entries than the limit.
fn limit_of_descriptors(open: &BTreeSet<u64>, more: u64) -> u64 {
    let mut free = (0..).filter(|number| !open.contains(number));
    let limit = usize::try_from(more).ok().and_then(|more| free.nth(more));
    limit.unwrap_or(u64::MAX).max(open.len() as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn so_many_more_descriptors_can_be_opened() {
        let check = |open: &[u64], more, limit| {
            assert_eq!(limit_of_descriptors(&open.iter().copied().collect(), more), limit, "{open:?}");
        };
        check(&[0, 1, 2], 0, 3);
        check(&[0, 1, 2], 2, 5);
        check(&[0, 1, 4, 9], 1, 4);
        check(&[0, 7, 8, 9], 0, 4);
    }

    #[test]
    fn the_kernels_figures_are_read() {
        let own = Path::new("/proc/self");
        for resource in [Resource::Memory, Resource::Descriptors] {
            let mut limit = rlimit { rlim_cur: 0, rlim_max: 0 };
            set(0, resource.id(), None, Some(&mut limit)).unwrap();
            assert_eq!(resource.soft_limit(own), Some(limit.rlim_cur), "{resource:?}");
        }
        let memory = std::hint::black_box(vec![0_u8; 64 << 20]);
        assert!(Resource::Memory.limit(own, 0).is_some_and(|used| memory.len() as u64 <= used));
        assert_eq!(Resource::Memory.limit(Path::new("/proc/0"), 0), None);
    }
}
