//! The tree of a host's processes, with their ids, threads, groups and sessions.
//!
//! A stub is started like a first program, but keeps its capabilities and has no seccomp filter. It is emptied, and then clones itself
//! into the same tree.

use std::collections::BTreeMap;
use std::io::{self, IoSlice};
use std::mem::{ManuallyDrop, MaybeUninit};
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::process::{Command, Stdio};

use libc::user_regs_struct;
use nix::unistd::Pid;
use rustix::net::{SendAncillaryBuffer, SendAncillaryMessage, SendFlags, sendmsg};
use rustix::process::{PidfdGetfdFlags, pidfd_getfd};
use syscalls::Sysno;

use super::descriptions::numbers_in;
use super::memory;
use super::script::{Finished, Script, WORKSPACE_ADDRESS, WORKSPACE_BYTES};
use super::thread::name_of;
use super::{Failure, number, refuse};
use crate::cpuid::MaskedCpu;
use crate::host::{Host, ProcessId, open_pidfd};
use crate::launch::{self, Boot, VDSO_PATH, reap};
use crate::namespaces::Namespaces;
use crate::procfs::{self, Status};
use crate::segments::Segments;
use crate::sys;
use crate::tracee::{Call, SYSCALL_INSTRUCTION, Tracee};
use crate::vdso::{IMAGE_ADDRESS, PAGE_ADDRESS, PAGE_BYTES, SHARED_BYTES, Vdso};

/// Linux passes at most 253 descriptors in one message.
const PASSED_MAX: usize = 250;

// Fields of `/proc/PID/stat`, counted from 0.
const EXIT_SIGNAL: usize = 37;
const EXIT_STATUS: usize = 51;

/// The session that the first program is in has no id on the host.
const OUTER_SESSION: i32 = 0;

const THREAD_FLAGS: i32 = libc::CLONE_VM
    | libc::CLONE_FS
    | libc::CLONE_FILES
    | libc::CLONE_SIGHAND
    | libc::CLONE_THREAD
    | libc::CLONE_SYSVSEM;

#[derive(Debug)]
pub(super) struct Family {
    members: BTreeMap<i32, Member>,
    /// The children of process 1, without the first program.
    orphans: Vec<i32>,
    last_id: i32,
}

#[derive(Debug)]
struct Member {
    group: i32,
    session: i32,
    exit_signal: u64,
    /// Those of each thread, in the order in which `wait` finds them. The first thread comes first.
    children: Vec<(i32, Vec<i32>)>,
    /// The wait status and the name of a zombie.
    end: Option<(i32, Vec<u8>)>,
}

pub(super) struct Stub {
    /// To drop it would wait for the stub and its clones. After a failure, they end with this process.
    boot: ManuallyDrop<Boot>,
    pub(super) pid: Pid,
    /// The descriptors that `prepare` has left to the program.
    pub(super) inherited: Vec<OwnedFd>,
    pub(super) control: Control,
}

/// What the stub and its clones have in common.
pub(super) struct Control {
    /// Carries descriptors to the one that reads next.
    socket: UnixStream,
    /// That of the other end, which is above all numbers that the copies need.
    number: u64,
    pub(super) regs: user_regs_struct,
    /// See [`memory::top_of`].
    pub(super) top: u64,
    /// The addresses of the kernel's mappings, by their names.
    pub(super) parked: BTreeMap<String, u64>,
}

/// Creates the processes and threads.
struct Builder<'a> {
    family: &'a Family,
    regs: &'a user_regs_struct,
    tids: BTreeMap<i32, Pid>,
}

impl Family {
    pub(super) fn of(host: &Host) -> Result<Self, Failure> {
        let mut family = Self { members: BTreeMap::new(), orphans: Vec::new(), last_id: host.last_id.0 };
        family.orphans = family.add_children(host, host.init()?)?;
        family.orphans.retain(|id| *id != ProcessId::FIRST.0);
        if host.processes.keys().any(|id| !family.members.contains_key(&id.0)) {
            return refuse("a process that has no parent");
        }
        Ok(family)
    }

    /// Adds the descendants of a thread, and returns the ids of its children.
    fn add_children(&mut self, host: &Host, tid: Pid) -> Result<Vec<i32>, Failure> {
        let mut ids = Vec::new();
        for pid in procfs::read(&format!("/proc/{tid}/task/{tid}/children"))?.split_ascii_whitespace() {
            let pid = Pid::from_raw(number(pid, 10)? as i32);
            let status = Status::of(pid)?;
            let stat = procfs::stat(pid)?;
            let field = |index: usize| number(stat.get(index).map_or("", String::as_str), 10);
            let id = status.id("NSpid");
            let mut threads = Vec::from_iter(host.threads.values().filter(|thread| thread.process.0 == id));
            threads.sort_by_key(|thread| !thread.is_leader());
            let mut children = Vec::new();
            for thread in threads {
                children.push((thread.id.0, self.add_children(host, thread.tracee.tid())?));
            }
            let mut end = None;
            if children.is_empty() {
                if !status.field("State").starts_with('Z') {
                    return refuse("a process that is not traced");
                }
                end = Some((field(EXIT_STATUS)? as i32, name_of(pid)?));
            }
            let group = status.id("NSpgid");
            let session = status.id("NSsid");
            self.members
                .insert(id, Member { group, session, exit_signal: field(EXIT_SIGNAL)?, children, end });
            ids.push(id);
        }
        Ok(ids)
    }
}

impl Stub {
    pub(super) fn start(
        namespaces: &Namespaces,
        vdso: &Vdso,
        prepare: &dyn Fn(&mut Command) -> io::Result<()>,
        family: &Family,
        descriptors_max: usize,
    ) -> Result<Self, Failure> {
        let (socket, theirs) = UnixStream::pair()?;
        // It never runs an instruction of this program.
        let mut command = Command::new("/proc/self/exe");
        command.env_clear().stdin(OwnedFd::from(theirs)).stdout(Stdio::null()).stderr(Stdio::null());
        let (boot, mut tracee) =
            launch::start_stub(namespaces, vdso.file(), command, prepare, family.last_id)?;
        let boot = ManuallyDrop::new(boot);
        let (control, inherited) = Self::empty(&mut tracee, socket, descriptors_max.max(PASSED_MAX) as u64)?;
        Ok(Self { boot, pid: tracee.tid(), inherited, control })
    }

    /// Creates Unix sockets in the host's network namespace. `call` is `socket` or `socketpair`, and is made for each of `kinds`.
    pub(super) fn sockets<const N: usize>(
        &self,
        call: Sysno,
        kinds: &[i32],
    ) -> io::Result<Vec<[OwnedFd; N]>> {
        let pidfd = open_pidfd(self.pid)?;
        let mut sockets = Vec::new();
        // They get the numbers from 0 on.
        for kinds in kinds.chunks(PASSED_MAX / N) {
            let mut script = Script::in_workspace();
            let numbers = script.reserve(8);
            for kind in kinds {
                script.call(call, &[libc::AF_UNIX as u64, *kind as u64, 0, numbers]);
            }
            self.run(script)?;
            for first in (0..).step_by(N).take(kinds.len()) {
                let take = |number| pidfd_getfd(&pidfd, number, PidfdGetfdFlags::empty());
                let taken: Vec<OwnedFd> = (first..).take(N).map(take).collect::<Result<_, _>>()?;
                sockets.push(taken.try_into().expect("so many were taken"));
            }
            let mut script = Script::in_workspace();
            self.control.close_others(&mut script);
            self.run(script)?;
        }
        Ok(sockets)
    }

    /// Creates empty segments with the same ids in its IPC namespace.
    pub(super) fn create_segments(&self, segments: &Segments) -> Result<(), Failure> {
        let mut script = Script::in_workspace();
        for call in &segments.history {
            script.call(call.kind, &call.args);
        }
        let finished = self.run(script)?;
        if segments.history.iter().enumerate().any(|(index, call)| finished.result(index) != call.result) {
            return refuse("the ids of System V shared memory");
        }
        Ok(())
    }

    /// Its clones inherit this.
    pub(super) fn trap_cpuid(&self) -> io::Result<()> {
        let mut script = Script::in_workspace();
        script.call(Sysno::arch_prctl, &MaskedCpu::trap().args);
        self.run(script).map(drop)
    }

    /// Clones it into empty processes. Returns the id on the machine of each thread and zombie.
    pub(super) fn become_family(&self, family: &Family) -> Result<BTreeMap<i32, Pid>, Failure> {
        let tids = [(ProcessId::FIRST.0, self.pid)].into();
        let mut builder = Builder { family, regs: &self.control.regs, tids };
        let temporary = builder.add_orphans()?;
        builder.add_descendants(ProcessId::FIRST.0, OUTER_SESSION)?;
        builder.join_groups()?;
        for id in temporary {
            builder.remove(id);
        }
        builder.end_zombies()?;
        Ok(builder.tids)
    }

    pub(super) fn into_boot(self) -> Boot {
        ManuallyDrop::into_inner(self.boot)
    }

    fn run(&self, script: Script) -> io::Result<Finished> {
        script.run_unfiltered(self.pid, ProcessId::FIRST.0, &self.control.regs)
    }

    /// Leaves it only our vDSO, the workspace, and the socket.
    fn empty(tracee: &mut Tracee, socket: UnixStream, number: u64) -> io::Result<(Control, Vec<OwnedFd>)> {
        let failed = |error| io::Error::other(format!("{error:?}"));
        let pid = tracee.tid();
        tracee.run_to_syscall_boundary().map_err(failed)?;
        sys::swap_signal_mask(pid, u64::MAX)?;
        let pidfd = open_pidfd(pid)?;
        let mut inherited = Vec::new();
        for number in numbers_in(&format!("/proc/{pid}/fd"))? {
            inherited.push(pidfd_getfd(&pidfd, number, PidfdGetfdFlags::empty())?);
        }
        let mappings = procfs::mappings(pid)?;
        let regs = tracee.registers()?;
        tracee.write_code(regs.rip, &SYSCALL_INSTRUCTION)?;
        tracee.write(regs.rsp, VDSO_PATH)?;
        let mut make = |call, args: &[u64]| {
            let result = tracee.execute_at(regs.rip, regs, Call::new(call, args)).map_err(failed)?;
            u64::try_from(result).map_err(|_| io::Error::from_raw_os_error(-result as i32))
        };
        let vdso = make(Sysno::open, &[regs.rsp, libc::O_RDWR as u64])?;
        let shared = (libc::MAP_SHARED | libc::MAP_FIXED) as u64;
        let private =
            (libc::MAP_PRIVATE | libc::MAP_FIXED | libc::MAP_ANONYMOUS | libc::MAP_NORESERVE) as u64;
        let writable = (libc::PROT_READ | libc::PROT_WRITE) as u64;
        let page = PAGE_BYTES as u64;
        make(Sysno::mmap, &[IMAGE_ADDRESS, page, (libc::PROT_READ | libc::PROT_EXEC) as u64, shared, vdso])?;
        make(Sysno::mmap, &[WORKSPACE_ADDRESS, WORKSPACE_BYTES, writable, private, u64::MAX])?;
        let mut script = Script::in_workspace();
        script.call(Sysno::mmap, &[PAGE_ADDRESS, SHARED_BYTES as u64, writable, shared, vdso, page]);
        script.call(Sysno::madvise, &[WORKSPACE_ADDRESS, WORKSPACE_BYTES, libc::MADV_NOHUGEPAGE as u64]);
        let parked = memory::clear(&mut script, &mappings);
        script.call(Sysno::prctl, &[libc::PR_SET_TSC as u64, libc::PR_TSC_SIGSEGV as u64]);
        script.call(Sysno::dup2, &[0, number]);
        let control = Control { socket, number, regs, top: memory::top_of(mappings.iter()), parked };
        control.close_others(&mut script);
        script.run_unfiltered(pid, ProcessId::FIRST.0, &regs)?;
        Ok((control, inherited))
    }
}

impl Control {
    /// Adds the calls by which a process gets `files` under the numbers from 0 on. These must be free.
    pub(super) fn pass(&self, files: &[&OwnedFd], script: &mut Script) -> io::Result<()> {
        for files in files.chunks(PASSED_MAX) {
            let files: Vec<_> = files.iter().map(|file| file.as_fd()).collect();
            let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(PASSED_MAX))];
            let room = space.len();
            let mut rights = SendAncillaryBuffer::new(&mut space);
            rights.push(SendAncillaryMessage::ScmRights(&files));
            sendmsg(&self.socket, &[IoSlice::new(&[0])], &mut rights, SendFlags::DONTWAIT)?;
            let byte = script.reserve(1);
            let vector = script.put_words(&[byte, 1]);
            let rights = script.reserve(room);
            let header = script.put_words(&[0, 0, vector, 1, rights, room as u64, 0]);
            script.call(Sysno::recvmsg, &[self.number, header, libc::MSG_DONTWAIT as u64]);
        }
        Ok(())
    }

    pub(super) fn close(&self, script: &mut Script) {
        script.call(Sysno::close, &[self.number]);
    }

    fn close_others(&self, script: &mut Script) {
        script.call(Sysno::close_range, &[0, self.number - 1]);
        script.call(Sysno::close_range, &[self.number + 1, u32::MAX.into()]);
    }
}

impl Builder<'_> {
    /// Returns the processes that stand in for the dead leaders of sessions.
    fn add_orphans(&mut self) -> Result<Vec<i32>, Failure> {
        let first = ProcessId::FIRST.0;
        let members = &self.family.members;
        let mut temporary = Vec::new();
        let mut orphans = self.family.orphans.clone();
        orphans.sort_by_key(|id| members[id].session != *id);
        for id in orphans {
            let session = members[&id].session;
            let is_led_by_other = session != id && session != OUTER_SESSION;
            if is_led_by_other && !members.contains_key(&session) && !temporary.contains(&session) {
                self.clone_one(first, session, libc::CLONE_PARENT, 0)?;
                self.run(session, |script| _ = script.call(Sysno::setsid, &[]))?;
                temporary.push(session);
            } else if is_led_by_other
                && !temporary.contains(&session)
                && !self.family.orphans.contains(&session)
            {
                return refuse("an orphan in the session of a process that has a parent");
            }
            self.clone_one(if is_led_by_other { session } else { first }, id, libc::CLONE_PARENT, 0)?;
            self.add_descendants(id, if is_led_by_other { session } else { OUTER_SESSION })?;
        }
        Ok(temporary)
    }

    /// The process `id` exists, with one thread, in `session`.
    fn add_descendants(&mut self, id: i32, session: i32) -> Result<(), Failure> {
        let member = &self.family.members[&id];
        if member.session != id && member.session != session {
            return refuse("a process that is not in the session of its parent");
        }
        let threads = member.children.iter().skip(1).map(|(thread, _)| *thread);
        let created = self.run(id, |script| {
            if member.session == id {
                script.call(Sysno::setsid, &[]);
            } else if member.group == id {
                script.call(Sysno::setpgid, &[0, 0]);
            }
            threads.clone().for_each(|thread| clone(script, thread, THREAD_FLAGS, 0));
        })?;
        self.tids.extend(threads.zip(created));
        for (thread, children) in &member.children {
            for child in children {
                self.clone_one(*thread, *child, 0, self.family.members[child].exit_signal)?;
                self.add_descendants(*child, member.session)?;
            }
        }
        Ok(())
    }

    fn join_groups(&mut self) -> io::Result<()> {
        let mut revived = Vec::new();
        for (&id, &Member { group, .. }) in &self.family.members {
            if Status::of(self.tids[&id])?.id("NSpgid") == group {
                continue;
            }
            let join = |script: &mut Script| _ = script.call(Sysno::setpgid, &[0, group as u64]);
            if self.tids.contains_key(&group) || revived.contains(&group) {
                self.run(id, join)?;
                continue;
            }
            // The leader of the group has ended, so a child takes its place for a moment.
            self.clone_one(id, group, 0, 0)?;
            self.run(group, |script| _ = script.call(Sysno::setpgid, &[0, 0]))?;
            self.run(id, join)?;
            self.remove(group);
            self.run(id, |script| _ = script.call(Sysno::wait4, &[group as u64, 0, libc::__WALL as u64]))?;
            revived.push(group);
        }
        Ok(())
    }

    fn end_zombies(&self) -> Result<(), Failure> {
        for (id, member) in &self.family.members {
            let Some((status, name)) = &member.end else { continue };
            let mut script = Script::in_workspace();
            let name = script.put(name);
            script.call(Sysno::prctl, &[libc::PR_SET_NAME as u64, name]);
            if libc::WIFSIGNALED(*status) {
                script.call(Sysno::kill, &[*id as u64, libc::WTERMSIG(*status) as u64]);
            }
            script.call(Sysno::exit_group, &[libc::WEXITSTATUS(*status) as u64]);
            let tid = self.tids[id];
            sys::swap_signal_mask(tid, 0)?;
            if member.exit_signal != libc::SIGCHLD as u64 || script.run_to_exit(tid, self.regs)? != *status {
                return refuse(format!("a zombie with the status {status}"));
            }
        }
        Ok(())
    }

    fn clone_one(&mut self, creator: i32, id: i32, flags: i32, exit_signal: u64) -> io::Result<()> {
        let created = self.run(creator, |script| clone(script, id, flags, exit_signal))?;
        self.tids.extend([id].into_iter().zip(created));
        Ok(())
    }

    fn remove(&mut self, id: i32) {
        let tid = self.tids.remove(&id).expect("it was created");
        Tracee::new(tid).kill();
        reap(tid);
    }

    /// Returns what the script has created.
    fn run(&self, id: i32, write: impl FnOnce(&mut Script)) -> io::Result<Vec<Pid>> {
        let mut script = Script::in_workspace();
        write(&mut script);
        Ok(script.run_unfiltered(self.tids[&id], id, self.regs)?.children)
    }
}

fn clone(script: &mut Script, id: i32, flags: i32, exit_signal: u64) {
    let id = script.put(&id.to_ne_bytes());
    let arguments = [flags as u64, 0, 0, 0, exit_signal, 0, 0, 0, id, 1];
    let address = script.put_words(&arguments);
    script.call(Sysno::clone3, &[address, size_of_val(&arguments) as u64]);
}
