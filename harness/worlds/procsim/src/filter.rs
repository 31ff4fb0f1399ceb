//! The seccomp filter. It stops a thread at every system call, except those that need no attention.

use calls::credentials::GETTERS;
use libc::{BPF_ABS, BPF_ALU, BPF_AND, BPF_JEQ, BPF_JMP, BPF_K, BPF_LD, BPF_RET, BPF_W, sock_filter};
use syscalls::Sysno;

use crate::buffered::MARK;
use crate::software::Software;

/// These never block, and give the same result after the same history. Only `epoll_ctl` can wake a thread, which the next poll finds.
const UNTRAPPED: &[Sysno] = &[
    Sysno::access,
    Sysno::arch_prctl,
    Sysno::brk,
    Sysno::epoll_ctl,
    Sysno::faccessat,
    Sysno::faccessat2,
    Sysno::fadvise64,
    Sysno::getcwd,
    Sysno::getegid,
    Sysno::geteuid,
    Sysno::getgid,
    Sysno::getgroups,
    Sysno::getpgid,
    Sysno::getpgrp,
    Sysno::getpid,
    Sysno::getppid,
    Sysno::getresgid,
    Sysno::getresuid,
    Sysno::getrlimit,
    Sysno::getsid,
    Sysno::gettid,
    Sysno::getuid,
    Sysno::lseek,
    Sysno::madvise,
    Sysno::mremap,
    Sysno::munmap,
    Sysno::prlimit64,
    Sysno::rt_sigprocmask,
    Sysno::rt_sigreturn,
    Sysno::set_robust_list,
    Sysno::setrlimit,
    Sysno::sigaltstack,
    Sysno::umask,
    Sysno::uname,
];

/// The commands of `fcntl` that only concern the flags of a descriptor, or only read.
const UNTRAPPED_FCNTL: [i32; 3] = [libc::F_GETFD, libc::F_SETFD, libc::F_GETFL];

/// The calls that a trampoline makes, each with the argument that has its mark.
const BUFFERED: [(Sysno, u32); 17] = [
    (Sysno::read, 0),
    (Sysno::write, 0),
    (Sysno::epoll_pwait, 3),
    (Sysno::epoll_wait, 3),
    (Sysno::poll, 2),
    (Sysno::recvfrom, 0),
    (Sysno::sendto, 0),
    (Sysno::readv, 0),
    (Sysno::writev, 0),
    (Sysno::pread64, 0),
    (Sysno::close, 0),
    (Sysno::getsockopt, 0),
    (Sysno::newfstatat, 5),
    (Sysno::openat, 5),
    (Sysno::statx, 5),
    (Sysno::mprotect, 5),
    (Sysno::sysinfo, 5),
];

/// The requests of `ioctl` that do the same.
const UNTRAPPED_IOCTL: [libc::Ioctl; 3] = [libc::FIOCLEX, libc::TCGETS, libc::TIOCGWINSZ];

const AUDIT_ARCH_X86_64: u32 = 0xc000_003e;

// Offsets in `seccomp_data`.
const NUMBER: u32 = 0;
const ARCHITECTURE: u32 = 4;
const ARGUMENTS: u32 = 16;
const UPPER_HALF: u32 = 4;

/// A test of the lower half of an argument: `argument & mask == value`.
#[derive(Debug, Clone, Copy)]
struct Test {
    argument: u32,
    mask: i32,
    value: i32,
}

pub(crate) fn instructions(software: Software) -> Vec<sock_filter> {
    let mut program = vec![
        load(ARCHITECTURE),
        sock_filter { jt: 1, ..skip_unless(AUDIT_ARCH_X86_64, 0) },
        action(libc::SECCOMP_RET_ERRNO | libc::ENOSYS as u32),
        load(NUMBER),
    ];
    for (call, argument) in BUFFERED {
        program.extend([
            skip_unless(call.id() as u32, 4),
            load(ARGUMENTS + 8 * argument + UPPER_HALF),
            skip_unless(MARK, 1),
            action(libc::SECCOMP_RET_ALLOW),
            load(NUMBER),
        ]);
    }
    // In an image, these would show who has started the simulation.
    let is_emulated = |call: Sysno| software.root().is_some() && GETTERS.contains(&call.id().into());
    for call in UNTRAPPED.iter().filter(|call| !is_emulated(**call)) {
        program.extend([skip_unless(call.id() as u32, 1), action(libc::SECCOMP_RET_ALLOW)]);
    }
    let anonymous = Test { argument: 3, mask: libc::MAP_ANONYMOUS, value: libc::MAP_ANONYMOUS };
    let private = Test { argument: 3, mask: libc::MAP_SHARED, value: 0 };
    let not_executable = Test { argument: 2, mask: libc::PROT_EXEC, value: 0 };
    program.extend(allow_if(Sysno::mmap, &[anonymous]));
    program.extend(allow_if(Sysno::mmap, &[private, not_executable]));
    program.extend(allow_if(Sysno::mprotect, &[Test { argument: 2, mask: libc::PROT_WRITE, value: 0 }]));
    for command in UNTRAPPED_FCNTL {
        program.extend(allow_if(Sysno::fcntl, &[Test { argument: 1, mask: !0, value: command }]));
    }
    for request in UNTRAPPED_IOCTL {
        program.extend(allow_if(Sysno::ioctl, &[Test { argument: 1, mask: !0, value: request as i32 }]));
    }
    // Breakpoints need to know only the action of SIGTRAP.
    program.extend(allow_if(Sysno::rt_sigaction, &[Test { argument: 1, mask: !0, value: 0 }]));
    program.extend([
        load(NUMBER),
        skip_unless(Sysno::rt_sigaction.id() as u32, 3),
        load(ARGUMENTS),
        sock_filter { jt: 1, ..skip_unless(libc::SIGTRAP as u32, 0) },
        action(libc::SECCOMP_RET_ALLOW),
    ]);
    // Go's scheduler polls without a timeout before every wait. A loop of such polls ends through its reads of the clock.
    program.extend(allow_if(Sysno::epoll_pwait, &[Test { argument: 3, mask: !0, value: 0 }]));
    program.push(action(libc::SECCOMP_RET_TRACE));
    program
}

/// Allows `call` if all `tests` hold. Otherwise the next instruction follows.
fn allow_if(call: Sysno, tests: &[Test]) -> Vec<sock_filter> {
    let skip_rest = |tests_left: usize| 3 * tests_left as u8 + 1;
    let mut program = vec![load(NUMBER), skip_unless(call.id() as u32, skip_rest(tests.len()))];
    for (index, test) in tests.iter().enumerate() {
        program.push(load(ARGUMENTS + 8 * test.argument));
        program.push(statement(BPF_ALU | BPF_AND | BPF_K, test.mask as u32));
        program.push(skip_unless(test.value as u32, skip_rest(tests.len() - index - 1)));
    }
    program.push(action(libc::SECCOMP_RET_ALLOW));
    program
}

const fn load(offset: u32) -> sock_filter {
    statement(BPF_LD | BPF_W | BPF_ABS, offset)
}

const fn skip_unless(value: u32, instructions: u8) -> sock_filter {
    sock_filter { jf: instructions, ..statement(BPF_JMP | BPF_JEQ | BPF_K, value) }
}

const fn action(action: u32) -> sock_filter {
    statement(BPF_RET | BPF_K, action)
}

const fn statement(code: u32, k: u32) -> sock_filter {
    sock_filter { code: code as u16, jt: 0, jf: 0, k }
}
