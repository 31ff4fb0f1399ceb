//! The files of `/proc` and `/sys`. Most show counters of the real machine, so programs get synthetic ones, or none.

use std::fmt::Write;
use std::{fs, io};

use super::machine::{FREE_MEMORY_BYTES, MEMORY_BYTES};
use crate::clock::{ClockKind, MONOTONIC_AT_START, UNIX_TIME_AT_START};
use crate::code::jvm::launch::{AGENT, AGENT_NAME};
use crate::host::{Groups, Process, ProcessId, Step};
use crate::net::{Family, Protocol};
use crate::procfs::{self, Status};
use crate::snapshot::original_path;
use crate::software::Software;

/// What every process is said to use, in pages of 4 KiB.
const VIRTUAL_PAGES: u64 = 65_536;
const RESIDENT_PAGES: u64 = 8_192;

/// What a program gets when it opens a path.
#[derive(Debug)]
pub(super) enum Contents {
    Real,
    Missing,
    Synthetic(Vec<u8>),
}

impl From<String> for Contents {
    fn from(text: String) -> Self {
        Self::Synthetic(text.into_bytes())
    }
}

impl From<&str> for Contents {
    fn from(text: &str) -> Self {
        text.to_owned().into()
    }
}

impl Step<'_> {
    /// `path` is absolute.
    pub(super) fn contents_of(&mut self, path: &str) -> io::Result<Contents> {
        let parts: Vec<&str> = path.split('/').filter(|part| !matches!(*part, "" | ".")).collect();
        let contents = match parts[..] {
            // The kernel resolves these, and the file that it opens is looked at again.
            _ if parts.contains(&"..") => Contents::Real,
            ["proc", _, "net", name] if parts[1] != "sys" => self.network_file(name),
            // Entrypoints expect it in a container.
            ["proc", _, "cgroup"] if self.is_in_root() => "0::/\n".into(),
            ["proc", "self" | "thread-self", ref rest @ ..] => {
                self.process_file(self.thread.process, rest)?
            }
            ["proc", id, ref rest @ ..] if let Ok(id) = id.parse() => {
                self.process_file(ProcessId(id), rest)?
            }
            ["proc", AGENT_NAME] => Contents::Synthetic(AGENT.to_vec()),
            ["proc", "net", name] => self.network_file(name),
            ["proc", ref rest @ ..] => self.machine_file(rest),
            ["sys", ref rest @ ..] => sysfs_file(rest),
            _ => Contents::Real,
        };
        Ok(match (contents, &parts[..]) {
            (Contents::Missing, ["proc", rest @ ..]) => self.placeholder(rest),
            (contents, _) => contents,
        })
    }

    /// `access`, `stat` and directories show the kernel's files, so a file at this `path` below `/proc` must open if the kernel has it.
    fn placeholder(&self, path: &[&str]) -> Contents {
        let is_process = |name: &str| {
            // Process 1 is the tracer's own, which no program has started.
            matches!(name, "self" | "thread-self" | "1")
                || name.parse().is_ok_and(|id| self.host.processes.contains_key(&ProcessId(id)))
        };
        let (directory, rest) = match path {
            [process, "task", _, rest @ ..] | [process, rest @ ..] if is_process(process) => {
                ("/proc/self", rest)
            }
            [process, ..] if process.parse::<u32>().is_ok() => return Contents::Missing,
            _ => ("/proc", path),
        };
        match rest {
            ["cgroup"] => "0::/\n".into(),
            ["cpuset"] => "/\n".into(),
            ["oom_adj" | "oom_score" | "oom_score_adj"] => "0\n".into(),
            // These would show the descriptors and the memory of the tracer.
            ["fdinfo" | "map_files", ..] => Contents::Missing,
            _ if fs::symlink_metadata(format!("{directory}/{}", rest.join("/")))
                .is_ok_and(|found| found.is_file()) =>
            {
                "".into()
            }
            _ => Contents::Missing,
        }
    }

    fn machine_file(&mut self, path: &[&str]) -> Contents {
        let uptime = self.clock(ClockKind::Monotonic).as_secs();
        match path {
            ["cpuinfo"] => "processor\t: 0\nvendor_id\t: Simulated\nmodel name\t: Simulated CPU\ncpu MHz\t\t: 2000.000\n\
                physical id\t: 0\nsiblings\t: 1\ncore id\t\t: 0\ncpu cores\t: 1\nflags\t\t: fpu tsc sse sse2 constant_tsc\n\n"
                .into(),
            ["meminfo"] => {
                let (total, free) = (MEMORY_BYTES >> 10, FREE_MEMORY_BYTES >> 10);
                let sizes = [("MemTotal", total), ("MemFree", free), ("MemAvailable", free), ("Buffers", 0), ("Cached", 0), ("SwapTotal", 0), ("SwapFree", 0)];
                sizes.map(|(name, size)| format!("{name}: {size} kB\n")).concat().into()
            }
            ["stat"] => {
                let times = format!("0 0 0 {} 0 0 0 0 0 0", 100 * uptime);
                let booted = (UNIX_TIME_AT_START - MONOTONIC_AT_START).as_secs();
                format!("cpu  {times}\ncpu0 {times}\nintr 0\nctxt 0\nbtime {booted}\nprocesses 1\nprocs_running 1\nprocs_blocked 0\n").into()
            }
            ["loadavg"] => "0.00 0.00 0.00 1/1 1\n".into(),
            ["uptime"] => format!("{uptime}.00 {uptime}.00\n").into(),
            ["mounts"] => MOUNTS.into(),
            ["diskstats" | "vmstat" | "swaps"] => "".into(),
            ["sys", "kernel", "random", "boot_id"] => {
                format!("00000000-0000-4000-8000-{:04x}{:08x}\n", self.host.id.0, self.host.power_losses).into()
            }
            ["sys", "kernel", "random", "uuid"] => {
                let hex = format!("{:032x}", rand::RngExt::random::<u128>(&mut self.host.entropy));
                format!("{}-{}-4{}-8{}-{}\n", &hex[..8], &hex[8..12], &hex[13..16], &hex[17..20], &hex[20..]).into()
            }
            ["sys", "kernel", "random", ..] | ["sys", "fs", "file-nr" | "inode-nr" | "dentry-state" | "aio-nr"] => Contents::Missing,
            // Settings, and facts that do not change while the machine runs.
            [] | ["sys", ..] | ["version" | "filesystems" | "cmdline"] => Contents::Real,
            _ => Contents::Missing,
        }
    }

    fn network_file(&mut self, name: &str) -> Contents {
        let (protocol, family) = match name {
            "tcp" => (Protocol::Tcp, Family::V4),
            "tcp6" => (Protocol::Tcp, Family::V6),
            "udp" => (Protocol::Udp, Family::V4),
            "udp6" => (Protocol::Udp, Family::V6),
            // These describe the host's own network namespace, in which nothing changes.
            "if_inet6" | "route" | "ipv6_route" | "dev" => return Contents::Real,
            _ => return Contents::Missing,
        };
        let devices = &mut self.host.devices;
        self.host.network.table(protocol, family, |inode| devices.number_of(inode)).into()
    }

    fn process_file(&mut self, id: ProcessId, path: &[&str]) -> io::Result<Contents> {
        let path = match path {
            ["task", _, rest @ ..] => rest,
            path => path,
        };
        // Process 1 is a fork of the tracer, which has all variables of the user.
        if path == ["environ"] && !self.host.processes.contains_key(&id) {
            return Ok(Contents::Missing);
        }
        if let []
        | ["task" | "cmdline" | "comm" | "environ" | "exe" | "limits"]
        | ["fd" | "cwd" | "root", ..] = path
        {
            return Ok(Contents::Real);
        }
        let Some(process) = self.host.processes.get(&id) else { return Ok(Contents::Missing) };
        Ok(match path {
            ["stat"] => self.process_stat(id)?.into(),
            ["status"] => self.process_status(id, process).into(),
            ["statm"] => format!("{VIRTUAL_PAGES} {RESIDENT_PAGES} 0 0 0 0 0\n").into(),
            ["maps"] => maps(process, self.host.software)?.into(),
            ["auxv"] => Contents::Synthetic(process.auxv.to_vec()),
            ["mounts"] => MOUNTS.into(),
            ["mountinfo"] => "1 1 8:1 / / rw - ext4 /dev/sda1 rw\n".into(),
            ["io"] => "rchar: 0\nwchar: 0\nsyscr: 0\nsyscw: 0\nread_bytes: 0\nwrite_bytes: 0\ncancelled_write_bytes: 0\n".into(),
            _ => Contents::Missing,
        })
    }

    fn process_stat(&mut self, id: ProcessId) -> io::Result<String> {
        let process = self.host.processes.get_mut(&id).expect("the caller has found it");
        // Redis reads this file ten times a second, and the kernel takes long to print a status.
        let read =
            || Status::of(process.pid).map(|it| Groups { group: it.id("NSpgid"), session: it.id("NSsid") });
        let groups = process.groups.map_or_else(read, Ok)?;
        let Groups { group, session } = *process.groups.insert(groups);
        let state = if process.is_stopped { 'T' } else { 'S' };
        let identity = format!("{} ({}) {state} {}", id.0, process.name()?, process.parent.0);
        let groups = format!("{group} {session} 0 -1");
        let size = format!("{} 0 0 {} {RESIDENT_PAGES}", self.thread_count(id), VIRTUAL_PAGES << 12);
        Ok(format!("{identity} {groups}{} 20 0 {size}{}\n", " 0".repeat(9), " 0".repeat(28)))
    }

    fn process_status(&self, id: ProcessId, process: &Process) -> String {
        let state = if process.is_stopped { "T (stopped)" } else { "S (sleeping)" };
        format!(
            "Name:\t{}\nState:\t{state}\nTgid:\t{pid}\nPid:\t{pid}\nPPid:\t{}\nTracerPid:\t0\nVmSize:\t{} kB\nVmRSS:\t{} kB\nThreads:\t{}\n",
            procfs::name(process.pid),
            process.parent.0,
            4 * VIRTUAL_PAGES,
            4 * RESIDENT_PAGES,
            self.thread_count(id),
            pid = id.0,
        )
    }

    fn thread_count(&self, id: ProcessId) -> usize {
        let others = self.host.threads.values().filter(|thread| thread.process == id).count();
        others + usize::from(self.thread.process == id)
    }
}

const MOUNTS: &str = "/dev/sda1 / ext4 rw 0 0\n";

fn sysfs_file(path: &[&str]) -> Contents {
    match path {
        ["devices", "system", "cpu", "online" | "possible" | "present"] => "0\n".into(),
        ["kernel", "mm", "transparent_hugepage", "enabled"] => "always madvise [never]\n".into(),
        _ => Contents::Missing,
    }
}

/// The real mappings, without the numbers of devices and inodes. Neighbours are joined whenever the kernel could have done so, because
/// whether it has depends on their history, which a snapshot does not copy.
fn maps(process: &Process, software: Software) -> io::Result<String> {
    let mut mappings = procfs::mappings(process.pid)?;
    mappings.dedup_by(|next, first| {
        let length = first.addresses.end - first.addresses.start;
        let is_continued = first.addresses.end == next.addresses.start
            && (&first.permissions, first.inode) == (&next.permissions, next.inode)
            && (first.inode.is_none() || first.offset + length == next.offset)
            && (first.path == next.path || first.path.is_empty() && next.path == "[heap]");
        if is_continued {
            first.addresses.end = next.addresses.end;
            first.path.clone_from(&next.path);
        }
        is_continued
    });
    let mut text = String::new();
    for procfs::Mapping { addresses, permissions, offset, path, .. } in mappings {
        let path = original_path(&path);
        let path = match software.root().and_then(|root| root.inside(path.as_bytes())) {
            Some(inside) => &path[path.len() - inside.len()..],
            None if software != Software::Machine
                && process.credentials.is_none()
                && path.starts_with('/') =>
            {
                ""
            }
            None => path,
        };
        writeln!(
            text,
            "{:08x}-{:08x} {permissions} {offset:08x} 00:00 0 {path}",
            addresses.start, addresses.end
        )
        .expect("writing to a string cannot fail");
    }
    Ok(text)
}
