//! The code of a trampoline; see `buffered`. It is data here, and runs only in traced programs.
//!
//! A rewritten call site jumps here with its registers set up for `syscall`. The code decides whether the call can be made without the
//! simulation, from what that has published in the host's shared page. In pseudocode:
//!
//! ```text
//! if calls_made >= calls_allowed or has_woken: goto unbuffered
//! match number:
//!     read, write and their like: if the descriptor is buffered in that direction: make the call, marked
//!     close:                      the same, and the descriptor is no longer buffered
//!     wait4 with WNOHANG:         if the process never had a child: ECHILD
//!     sched_yield:                if no other thread is runnable: 0
//!     FUTEX_WAKE_PRIVATE:         0 without a waiter; 1 if one ordinary waiter is to be woken, and set has_woken
//!     poll, epoll_wait:           make the call without a timeout, marked; unbuffered if the thread has to wait
//!     anything else:              goto unbuffered
//! records[calls_made++] = (number, three arguments, result, site)
//! ```
//!
//! A *marked* call has [`buffered::MARK`] in the upper half of an `int` argument. The kernel ignores that half, and the seccomp filter lets
//! such a call pass. At `unbuffered`, all argument registers are as the program set them, and it makes the ordinary call, which stops.
//!
//! The code uses only `rax`, `rcx` and `r11`, which a `syscall` destroys anyway, and no stack, because those of Go are small. That is why
//! it is not written in Rust or C.

use std::arch::global_asm;

use crate::buffered::{self, Direction, trampoline};
use crate::vdso;

pub(crate) const TRAMPOLINE_BYTES: usize = 768;

global_asm!(
    ".pushsection .rodata.procsim_trampoline, \"a\"",
    ".globl PROCSIM_TRAMPOLINE_CODE",
    ".hidden PROCSIM_TRAMPOLINE_CODE",
    "PROCSIM_TRAMPOLINE_CODE:",
    // Room for the `mov` that the jump has replaced.
    ".fill 5, 1, 0x90",
    "movabs r11, {page}",
    "mov rcx, [r11 + 8 * {calls_made}]",
    "cmp rcx, [r11 + 8 * {calls_allowed}]",
    "jae .Lunbuffered",
    "cmp qword ptr [r11 + 8 * {has_woken}], 0",
    "jne .Lunbuffered",
    // The calls without a descriptor.
    "mov [r11 + 8 * {saved_number}], rax",
    "cmp rax, {futex}",
    "je .Lfutex",
    "cmp rax, {sched_yield}",
    "je .Lyield",
    "cmp rax, {epoll_pwait}",
    "je .Lepoll_pwait",
    "cmp rax, {epoll_wait}",
    "je .Lepoll_wait",
    "cmp rax, {poll}",
    "je .Lpoll",
    "cmp rax, {wait4}",
    "je .Lwait4",
    // The calls on the descriptor in `rdi`. `ecx` gets the bit of their direction.
    "cmp rdi, {descriptors_max}",
    "jae .Lunbuffered",
    "cmp rax, {close}",
    "je .Lclose",
    "mov ecx, {reading}",
    ".irp number, {read}, {readv}, {pread64}",
    "cmp rax, \\number",
    "je .Ltransfer",
    ".endr",
    "cmp rax, {recvfrom}",
    "je .Lmessage",
    "mov ecx, {writing}",
    ".irp number, {write}, {writev}",
    "cmp rax, \\number",
    "je .Ltransfer",
    ".endr",
    "cmp rax, {sendto}",
    "jne .Lunbuffered",
    // Without an address, and with no flag that needs a handler.
    ".Lmessage:",
    "test r8, r8",
    "jnz .Lunbuffered",
    "test r10d, {other_flags}",
    "jnz .Lunbuffered",
    ".Ltransfer:",
    "test [r11 + 8 * {descriptors} + rdi], cl",
    "jz .Lunbuffered",
    // Writing `edi` afterwards clears the mark.
    ".Lmarked:",
    "movabs rcx, {mark}",
    "or rdi, rcx",
    "syscall",
    "mov edi, edi",
    "jmp .Lrecord",
    ".Lclose:",
    "test byte ptr [r11 + 8 * {descriptors} + rdi], {closing}",
    "jz .Lunbuffered",
    "mov byte ptr [r11 + 8 * {descriptors} + rdi], 0",
    "jmp .Lmarked",
    ".Lwait4:",
    "cmp edx, {no_hang}",
    "jne .Lunbuffered",
    "cmp qword ptr [r11 + 8 * {has_had_children}], 0",
    "jne .Lunbuffered",
    "mov rax, -{no_child}",
    "jmp .Lrecord",
    // Only a thread that runs alone is allowed the most calls, and it has nobody to yield to.
    ".Lyield:",
    "cmp qword ptr [r11 + 8 * {calls_allowed}], {calls_max}",
    "jne .Lunbuffered",
    "xor eax, eax",
    "jmp .Lrecord",
    // Searches the waiters for the address in `rdi`. The difference is 0 for an ordinary waiter, and 1 for an urgent one.
    ".Lfutex:",
    "cmp esi, {wake_private}",
    "jne .Lunbuffered",
    "mov rcx, [r11 + 8 * {waiter_count}]",
    "cmp rcx, {waiters_max}",
    "ja .Lunbuffered",
    ".Lnext_waiter:",
    "xor eax, eax",
    "sub rcx, 1",
    "jb .Lrecord",
    "mov rax, [r11 + 8 * {waiters} + 8 * rcx]",
    "sub rax, rdi",
    "cmp rax, 1",
    "ja .Lnext_waiter",
    "je .Lrestore_number",
    "cmp edx, 1",
    "jne .Lrestore_number",
    "mov eax, 1",
    "mov [r11 + 8 * {has_woken}], rax",
    "jmp .Lrecord",
    // A poll is made without a timeout. If nothing is ready and the thread wants to wait, it is made again.
    ".Lepoll_pwait:",
    "test r8, r8",
    "jnz .Lunbuffered",
    ".Lepoll_wait:",
    "mov [r11 + 8 * {saved_timeout}], r10",
    "movabs r10, {mark}",
    "syscall",
    "movabs r11, {page}",
    "mov r10, [r11 + 8 * {saved_timeout}]",
    "jmp .Lpolled",
    ".Lpoll:",
    "mov [r11 + 8 * {saved_timeout}], rdx",
    "movabs rdx, {mark}",
    "syscall",
    "movabs r11, {page}",
    "mov rdx, [r11 + 8 * {saved_timeout}]",
    ".Lpolled:",
    "test rax, rax",
    "jnz .Lrecord",
    "cmp dword ptr [r11 + 8 * {saved_timeout}], 0",
    "je .Lrecord",
    ".Lrestore_number:",
    "mov rax, [r11 + 8 * {saved_number}]",
    "jmp .Lunbuffered",
    // `rax` has the result. The index is masked, so that a program that has overwritten the page cannot write beyond it.
    ".Lrecord:",
    "movabs r11, {page}",
    "mov rcx, [r11 + 8 * {calls_made}]",
    "inc qword ptr [r11 + 8 * {calls_made}]",
    "and ecx, {calls_max} - 1",
    "imul ecx, ecx, 8 * {record_words}",
    "lea rcx, [r11 + 8 * {records} + rcx]",
    "mov r11, [r11 + 8 * {saved_number}]",
    "mov [rcx], r11",
    "mov [rcx + 8], rdi",
    "mov [rcx + 16], rsi",
    "mov [rcx + 24], rdx",
    "mov [rcx + 32], rax",
    "mov r11, [rip + .Lsite]",
    "mov [rcx + 40], r11",
    "jmp .Ldone",
    // `buffered::trampoline` fills in these parts for each site.
    ".org PROCSIM_TRAMPOLINE_CODE + {unbuffered}",
    ".Lunbuffered:",
    ".org PROCSIM_TRAMPOLINE_CODE + {done}",
    ".Ldone:",
    ".org PROCSIM_TRAMPOLINE_CODE + {site}",
    ".Lsite:",
    ".org PROCSIM_TRAMPOLINE_CODE + {bytes}",
    ".popsection",
    page = const vdso::PAGE_ADDRESS,
    calls_made = const buffered::CALLS_MADE,
    calls_allowed = const buffered::CALLS_ALLOWED,
    calls_max = const buffered::CALLS_MAX,
    saved_number = const buffered::SAVED_NUMBER,
    saved_timeout = const buffered::SAVED_TIMEOUT,
    descriptors = const buffered::DESCRIPTORS,
    descriptors_max = const buffered::DESCRIPTORS_MAX,
    records = const buffered::RECORDS,
    record_words = const buffered::RECORD_WORDS,
    mark = const (buffered::MARK as u64) << 32,
    reading = const Direction::Read as u8,
    writing = const Direction::Write as u8,
    closing = const Direction::Close as u8,
    has_had_children = const buffered::HAS_HAD_CHILDREN,
    has_woken = const buffered::HAS_WOKEN,
    waiter_count = const buffered::WAITER_COUNT,
    waiters = const buffered::WAITERS,
    waiters_max = const buffered::WAITERS_MAX,
    wake_private = const buffered::FUTEX_WAKE_PRIVATE,
    sched_yield = const libc::SYS_sched_yield,
    futex = const libc::SYS_futex,
    no_hang = const libc::WNOHANG,
    no_child = const libc::ECHILD,
    close = const libc::SYS_close,
    wait4 = const libc::SYS_wait4,
    other_flags = const !(libc::MSG_DONTWAIT | libc::MSG_NOSIGNAL | libc::MSG_MORE | libc::MSG_PEEK),
    epoll_pwait = const libc::SYS_epoll_pwait,
    epoll_wait = const libc::SYS_epoll_wait,
    poll = const libc::SYS_poll,
    read = const libc::SYS_read,
    readv = const libc::SYS_readv,
    pread64 = const libc::SYS_pread64,
    recvfrom = const libc::SYS_recvfrom,
    write = const libc::SYS_write,
    writev = const libc::SYS_writev,
    sendto = const libc::SYS_sendto,
    unbuffered = const trampoline::UNBUFFERED,
    done = const trampoline::DONE,
    site = const trampoline::SITE,
    bytes = const TRAMPOLINE_BYTES,
);

// SAFETY: the assembly above defines the symbol, with this many bytes.
unsafe extern "C" {
    pub(crate) safe static PROCSIM_TRAMPOLINE_CODE: [u8; TRAMPOLINE_BYTES];
}
