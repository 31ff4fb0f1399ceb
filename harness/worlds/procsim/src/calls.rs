//! What each system call means in the simulation.
//!
//! A handler answers its call, passes it to the kernel, or makes it wait. The handler of a call that waits runs again whenever its thread
//! is woken. A call that is not listed here or in the seccomp filter ends the simulation, because it might block or differ between runs.

mod ancillary;
mod buffered_sockets;
mod changes;
mod children;
mod datagrams;
mod descriptors;
mod directories;
pub(crate) mod files;
mod futex;
mod locks;
pub(crate) mod machine;
mod open;
mod polling;
mod root;
mod scheduling;
mod sendfile;
mod signalfd;
pub(crate) mod signals;
mod socket_addresses;
mod socket_options;
mod sockets;
mod stat;
mod streams;
mod synthetic;
mod time;
mod timers;
mod unix_sockets;

use std::os::fd::OwnedFd;
use std::rc::Rc;

use nix::errno::Errno;
use rustix::process::{PidfdGetfdFlags, pidfd_getfd};
use syscalls::Sysno;

use crate::buffered::MARK;
use crate::descriptor::Descriptor;
use crate::error::StepError;
use crate::host::{AfterStop, Outcome, Step};
use crate::readiness::Change;
use crate::time::Time;
use crate::tracee::Call;

pub(crate) use futex::FutexQueue;
pub(crate) use polling::Timeouts;

pub(crate) type Handled = Result<Outcome, StepError>;

const SUCCESS: Handled = Ok(Outcome::Return(0));

impl Step<'_> {
    #[cfg_attr(not(test), expect(clippy::enum_glob_use, reason = "it names hundreds of calls"))]
    #[expect(clippy::too_many_lines, reason = "it is one table")]
    pub(crate) fn handle(&mut self, call: Call) -> Handled {
        use Sysno::*;
        let Some(kind) = call.kind() else { return Err(StepError::unsupported(call.name())) };
        if self.thread.progress.after_stop == AfterStop::WasStopped {
            let transferred = self.thread.progress.bytes_transferred;
            return if 0 < transferred {
                Ok(Outcome::Return(transferred as i64))
            } else {
                Err(Errno::EINTR.into())
            };
        }
        if !matches!(kind, futex | nanosleep | clock_nanosleep) {
            self.thread.idle_rounds = 0;
        }
        match kind {
            futex => self.futex(call),
            read | readv | pread64 | preadv | preadv2 | recvfrom | recvmsg | recvmmsg => self.read(call),
            write | writev | pwrite64 | pwritev | pwritev2 | sendto | sendmsg | sendmmsg => self.write(call),
            sendfile => self.send_file(call),
            epoll_wait | epoll_pwait | epoll_pwait2 => self.epoll_wait(call),
            poll | ppoll => self.poll(call),
            select | pselect6 => self.select(call),

            clock_gettime | clock_getres | gettimeofday | time => self.read_clock(call),
            nanosleep | clock_nanosleep => self.sleep(call),
            sched_yield => self.yield_cpu(),
            alarm => self.alarm(call),
            setitimer | getitimer => self.use_interval_timer(call),
            timer_create => self.create_posix_timer(call),
            timer_settime | timer_gettime | timer_getoverrun | timer_delete => self.use_posix_timer(call),
            timerfd_create => self.create_timerfd(call),
            timerfd_settime | timerfd_gettime => self.use_timerfd(call),

            clone => Self::clone(call),
            execve | execveat => self.exec(call),
            wait4 | waitid => self.wait_for_child(call),
            set_tid_address => self.set_exit_futex(call),
            prctl => self.prctl(call),
            setsid | setpgid => self.change_group(),
            kill | tkill | tgkill | rt_sigqueueinfo | rt_tgsigqueueinfo => self.send_signal(call),
            pause | rt_sigsuspend | rt_sigtimedwait => self.wait_for_signal(call),
            rt_sigaction => self.set_trap_action(call),
            signalfd | signalfd4 => self.create_signalfd(call),

            socket => self.create_socket(call),
            accept | accept4 => self.accept(call),
            bind | listen | connect | getsockname | getpeername | getsockopt | setsockopt => {
                self.use_socket(call)
            }
            shutdown => self.shutdown(call),
            ioctl => self.ioctl(call),
            close | close_range => self.close(call),
            dup | dup2 | dup3 => self.duplicate(call),
            fcntl => self.fcntl(call),
            flock | semop | semtimedop => self.lock(call),

            open | openat | creat => self.open(call),
            stat | lstat | fstat | newfstatat | statx => self.stat(call),
            readlink | readlinkat => self.read_link(call),
            utime | utimes | futimesat | utimensat => self.set_times(call),
            statfs | fstatfs => self.statfs(call),
            mmap => self.map_file(call),
            mprotect => self.make_writable(call),
            fsync | fdatasync | msync | sync | syncfs => self.sync(call),
            ftruncate | fallocate | fchmod | fsetxattr | fremovexattr => self.change_file(call),
            mkdir | mkdirat | mknod | mknodat | link | linkat | symlink | symlinkat | rename | renameat
            | renameat2 | unlink | unlinkat | rmdir | truncate | chmod | fchmodat | setxattr | lsetxattr
            | removexattr | lremovexattr => self.change_directory(call),

            chroot => self.chroot(call),
            getdents64 => self.list_directory(call),
            chown | fchown | lchown | fchownat => self.change_owner(),
            getuid | geteuid | getresuid | getgid | getegid | getresgid | getgroups | setuid | setreuid
            | setresuid | setfsuid | setgid | setregid | setresgid | setfsgid | setgroups => {
                self.use_credentials(call)
            }

            tuxcall => self.answer_jvm_agent(call),
            getrandom => self.getrandom(call),
            sysinfo | getrusage | times | getcpu | adjtimex | clock_adjtime => self.describe_machine(call),
            sched_getaffinity | sched_setaffinity => self.affinity(call),
            sched_setscheduler
            | sched_setparam
            | sched_getscheduler
            | sched_getparam
            | sched_rr_get_interval => self.scheduling_policy(call),
            getpriority | setpriority => self.priority(call),

            inotify_add_watch => self.add_watch(call),
            shmget => self.get_segment(call),
            shmctl => self.control_segment(call),
            semctl => self.control_semaphores(call),
            semget => {
                self.host.uncopied = Some("System V semaphores");
                Ok(Outcome::Pass)
            }

            // These would only change the real machine's speed.
            ioprio_set | sync_file_range | readahead | mlock | mlock2 | mlockall | munlock | munlockall => {
                SUCCESS
            }

            // Programs do without these, as on an older kernel or in a container.
            clone3
            | openat2
            | fchmodat2
            | futex_waitv
            | pidfd_send_signal
            | rseq
            | membarrier
            | io_setup
            | io_uring_setup
            | pkey_alloc
            | userfaultfd
            | perf_event_open
            | get_mempolicy
            | set_mempolicy
            | mbind
            | move_pages
            | sched_getattr
            | sched_setattr
            | seccomp
            | landlock_create_ruleset
            | bpf
            | keyctl
            | name_to_handle_at
            | map_shadow_stack
            | cachestat
            | statmount
            | listmount
            | mseal => Err(Errno::ENOSYS.into()),
            // Programs then copy the bytes themselves.
            copy_file_range => Err(Errno::ENOSYS.into()),
            splice | tee | vmsplice => Err(Errno::EINVAL.into()),
            clock_settime | settimeofday | ptrace | unshare | setns | mount | umount2 => {
                Err(Errno::EPERM.into())
            }

            // These neither block nor depend on anything but the history. They are trapped because they may wake a thread, or because
            // they are too rare to matter.
            exit
            | exit_group
            | fork
            | vfork
            | chdir
            | fchdir
            | pipe
            | pipe2
            | socketpair
            | eventfd
            | eventfd2
            | epoll_create
            | epoll_create1
            | inotify_init
            | inotify_init1
            | inotify_rm_watch
            | memfd_create
            | pidfd_open
            | getdents
            | getxattr
            | lgetxattr
            | fgetxattr
            | listxattr
            | llistxattr
            | flistxattr
            | shmat
            | shmdt
            | capget
            | capset
            | personality
            | rt_sigpending
            | get_robust_list
            | mincore
            | ioprio_get
            | sched_get_priority_max
            | sched_get_priority_min
            | restart_syscall => Ok(Outcome::Pass),

            _ => Err(StepError::unsupported(call.name())),
        }
    }

    /// The deadline of the pending call. `compute` runs only the first time.
    fn deadline(
        &mut self,
        compute: impl FnOnce(&Self) -> Result<Time, StepError>,
    ) -> Result<Time, StepError> {
        let deadline = match self.thread.progress.deadline {
            Some(deadline) => deadline,
            None => compute(self)?,
        };
        self.thread.progress.deadline = Some(deadline);
        Ok(deadline)
    }

    /// Makes `call` in place of the pending one. A failure is an error.
    pub(crate) fn execute(&mut self, call: Call) -> Result<i64, StepError> {
        self.host.scheduler.poll_after(Change::Local);
        match self.thread.tracee.execute(call)? {
            // The kernel's own codes for a restart are larger.
            errno @ -511..0 => Err(Errno::from_raw(-errno as i32).into()),
            result => Ok(result),
        }
    }

    /// The simulation's copy of one of the thread's descriptors.
    pub(crate) fn descriptor(&mut self, number: i32) -> Result<Rc<Descriptor>, StepError> {
        if let Some(known) = self.process().descriptors.get(&number) {
            return Ok(Rc::clone(known));
        }
        let file = self.copy_descriptor(number)?;
        let stat = self.identify(&file)?;
        let descriptor = Rc::new(Descriptor::with_status(file, &stat, |inode| self.host.network.find(inode)));
        self.process().descriptors.insert(number, Rc::clone(&descriptor));
        Ok(descriptor)
    }

    fn copy_descriptor(&mut self, number: i32) -> Result<OwnedFd, StepError> {
        if number < 0 {
            return Err(Errno::EBADF.into());
        }
        // The descriptors of a process are those of its first thread.
        match pidfd_getfd(&self.process().pidfd, number, PidfdGetfdFlags::empty()) {
            Err(rustix::io::Errno::BADF) => Err(Errno::EBADF.into()),
            Err(rustix::io::Errno::SRCH) => {
                Err(StepError::unsupported("I/O after the main thread has exited"))
            }
            copy => Ok(copy?),
        }
    }

    /// Gives the thread one end of a new pair of Unix sockets. Returns its number, and the other end.
    fn create_socket_pair(&mut self, flags: i32) -> Result<(i32, OwnedFd), StepError> {
        let kind = libc::SOCK_STREAM | flags & (libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC);
        self.execute(Call::new(
            Sysno::socketpair,
            &[libc::AF_UNIX as u64, kind as u64, 0, crate::vdso::SCRATCH_ADDRESS],
        ))?;
        self.take_second_descriptor()
    }

    /// Gives the thread the reading end of a new pipe. Returns its number, our copy of it, and the writing end.
    fn create_pipe(&mut self, flags: i32) -> Result<(i32, Descriptor, OwnedFd), StepError> {
        if flags & !(libc::O_NONBLOCK | libc::O_CLOEXEC) != 0 {
            return Err(Errno::EINVAL.into());
        }
        self.execute(Call::new(Sysno::pipe2, &[crate::vdso::SCRATCH_ADDRESS, flags as u64]))?;
        let (number, writer) = self.take_second_descriptor()?;
        Ok((number, Descriptor::new(self.copy_descriptor(number)?, |_| None)?, writer))
    }

    /// Of the two descriptors whose numbers are in the scratch memory, the thread keeps the first.
    fn take_second_descriptor(&mut self) -> Result<(i32, OwnedFd), StepError> {
        let numbers = self.host.vdso.scratch();
        let (theirs, ours) = (numbers as i32, (numbers >> 32) as i32);
        let our_end = self.copy_descriptor(ours)?;
        // The mark saves the stop of the seccomp filter.
        self.execute(Call::new(Sysno::close, &[ours as u64 | u64::from(MARK) << 32]))?;
        rustix::io::ioctl_fionbio(&our_end, true)?;
        Ok((theirs, our_end))
    }
}
