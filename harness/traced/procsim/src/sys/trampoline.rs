//! The code of a trampoline; see `buffered`. It is data here, and runs only in traced programs.
//!
//! A rewritten call site jumps here with its registers set up for `syscall`. The code decides whether the call can be made without the
//! simulation, from what that has published in the host's shared page. In pseudocode:
//!
//! ```text
//! if calls_made >= calls_allowed or has_woken: goto unbuffered
//! match number:
//!     read, write and their like: if that is buffered for the descriptor: make the call, marked
//!     close:                      the same, and the descriptor is no longer buffered
//!     wait4 with WNOHANG:         if the process never had a child: ECHILD
//!     sched_yield:                if no other thread is runnable: 0
//!     FUTEX_WAKE_PRIVATE:         0 without a waiter; 1 if one ordinary waiter is to be woken, and set has_woken
//!     poll, epoll_wait:           make the call without a timeout, marked; unbuffered if the thread has to wait
//!     getsockopt for SO_ERROR:    if options are buffered for the descriptor: make the call, marked
//!     setsockopt:                 the same, for four options whose value is valid: 0, and copy the value
//!     newfstatat, statx:          make the call, marked; unbuffered unless it fails, or newfstatat finds a file of the machine
//!     openat for reading:         if newfstatat finds nothing, or a file of the machine: make the call, marked, and copy the path
//!     mprotect, sysinfo:          make the call, marked, and replace what sysinfo says
//!     anything else:              goto unbuffered
//! records[calls_made++] = (number, three arguments, result, site)
//! ```
//!
//! A *marked* call has [`buffered::MARK`] in the upper half of an `int` argument, or of an unused one. The kernel ignores it, and the seccomp filter lets
//! such a call pass. At `unbuffered`, all argument registers are as the program set them, and it makes the ordinary call, which stops.
//!
//! The code uses only `rax`, `rcx` and `r11`, which a `syscall` destroys anyway, and no stack, because those of Go are small. That is why
//! it is not written in Rust or C.

use std::arch::global_asm;
use std::mem::offset_of;

use crate::buffered::{self, Operation, extended, trampoline};
use crate::vdso;

pub(crate) const TRAMPOLINE_BYTES: usize = 1792;

/// Makes the call in `rax`, which has no sixth argument, with the mark in its place.
macro_rules! marked_call {
    () => {
        "mov [r11 + 8 * {saved_arguments}], r9
         movabs r9, {mark}
         syscall
         movabs r11, {page}
         mov r9, [r11 + 8 * {saved_arguments}]"
    };
}

/// Points `rcx` to the slot for the argument of the next record.
macro_rules! find_argument_slot {
    () => {
        "mov rcx, [r11 + 8 * {calls_made}]
         and ecx, {calls_max} - 1
         imul ecx, ecx, 8 * {argument_words}
         lea rcx, [r11 + 8 * {arguments} + rcx]"
    };
}

/// Gives up unless the device in `rcx` is one of the machine.
macro_rules! require_machine_device {
    () => {
        ".irp index, 0, 1, 2, 3
         cmp rcx, [r11 + 8 * ({machine_devices} + \\index)]
         je 3f
         .endr
         jmp .Lrestore_number
         3:"
    };
}

const _: () = assert!(extended::MACHINE_DEVICES_MAX == 4, "the code compares so many");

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
    ".irp number, {newfstatat}, {statx}, {openat}, {mprotect}, {sysinfo}",
    "cmp rax, \\number",
    "je .Lextended",
    ".endr",
    // The calls on the descriptor in `rdi`. `ecx` gets the bits of the operations that allow them.
    "cmp rdi, {descriptors_max}",
    "jae .Lunbuffered",
    "cmp rax, {close}",
    "je .Lclose",
    "cmp rax, {getsockopt}",
    "je .Lget_option",
    "cmp rax, {setsockopt}",
    "je .Lset_option",
    "mov ecx, {reading}",
    ".irp number, {read}, {readv}, {pread64}",
    "cmp rax, \\number",
    "je .Ltransfer",
    ".endr",
    "cmp rax, {recvfrom}",
    "je .Lmessage",
    "mov ecx, {writing}",
    "cmp rax, {writev}",
    "je .Ltransfer",
    "cmp rdx, {short_write_bytes_max}",
    "ja .Lwrite",
    "or ecx, {short_writing}",
    ".Lwrite:",
    "cmp rax, {write}",
    "je .Ltransfer",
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
    ".Lget_option:",
    "cmp esi, {socket_level}",
    "jne .Lunbuffered",
    "cmp edx, {socket_error}",
    "jne .Lunbuffered",
    "mov ecx, {socket_options}",
    "jmp .Ltransfer",
    // The value must be an `int` near the top of the stack, so that reading it cannot fault.
    ".Lset_option:",
    "test byte ptr [r11 + 8 * {descriptors} + rdi], {socket_options}",
    "jz .Lunbuffered",
    "cmp r8d, 4",
    "jne .Lunbuffered",
    "mov rcx, r10",
    "sub rcx, rsp",
    "cmp rcx, {stack_distance_max}",
    "ja .Lunbuffered",
    "cmp esi, {tcp_level}",
    "je .Ltcp_option",
    "cmp esi, {socket_level}",
    "jne .Lunbuffered",
    "cmp edx, {keep_alive}",
    "je .Loption_value",
    "jmp .Lunbuffered",
    ".Ltcp_option:",
    ".irp name, {no_delay}, {keep_idle}, {keep_interval}",
    "cmp edx, \\name",
    "je .Loption_value",
    ".endr",
    "jmp .Lunbuffered",
    ".Loption_value:",
    "mov eax, [r10]",
    "test eax, eax",
    "jz .Lrestore_number",
    "cmp eax, {option_value_max}",
    "ja .Lrestore_number",
    find_argument_slot!(),
    "mov [rcx], rax",
    "xor eax, eax",
    "jmp .Lrecord",
    ".Lextended:",
    "cmp qword ptr [r11 + 8 * {is_extended}], 0",
    "je .Lunbuffered",
    "cmp rax, {openat}",
    "je .Lopen",
    "cmp rax, {mprotect}",
    "je .Lprotect",
    marked_call!(),
    "test rax, rax",
    "jnz .Lrecord",
    "cmp qword ptr [r11 + 8 * {saved_number}], {sysinfo}",
    "je .Lsysinfo",
    "cmp qword ptr [r11 + 8 * {saved_number}], {newfstatat}",
    "jne .Lrestore_number",
    "mov rcx, [rdx]",
    require_machine_device!(),
    // Any program of the machine can change the other times of its files.
    ".irp part, 0, 8",
    "mov rcx, [rdx + {modified} + \\part]",
    "mov [rdx + {accessed} + \\part], rcx",
    "mov [rdx + {changed} + \\part], rcx",
    ".endr",
    "jmp .Lrecord",
    ".Lsysinfo:",
    "mov rcx, [r11 + 8 * {system_information} + 8 * rax]",
    "mov [rdi + 8 * rax], rcx",
    "inc eax",
    "cmp eax, {sysinfo_words}",
    "jb .Lsysinfo",
    "xor eax, eax",
    "jmp .Lrecord",
    // The seccomp filter lets the others pass anyway.
    ".Lprotect:",
    "test edx, {writable}",
    "jz .Lunbuffered",
    "cmp qword ptr [r11 + 8 * {changes_protection}], 0",
    "je .Lunbuffered",
    marked_call!(),
    "jmp .Lrecord",
    // It looks at the file first, because opening and closing any other file could block, or release a lock.
    ".Lopen:",
    "cmp edi, {working_directory}",
    "jne .Lunbuffered",
    "test edx, {other_open_flags}",
    "jnz .Lunbuffered",
    "mov [r11 + 8 * {saved_arguments} + 8], rdx",
    "mov [r11 + 8 * {saved_arguments} + 16], r10",
    "lea rdx, [r11 + 8 * {status}]",
    "xor r10d, r10d",
    "mov eax, {newfstatat}",
    marked_call!(),
    "mov rdx, [r11 + 8 * {saved_arguments} + 8]",
    "mov r10, [r11 + 8 * {saved_arguments} + 16]",
    "cmp rax, -{no_entry}",
    "je .Lcopy_path",
    "test rax, rax",
    "jnz .Lrestore_number",
    "mov rcx, [r11 + 8 * {status}]",
    require_machine_device!(),
    "mov ecx, [r11 + 8 * {status} + {mode}]",
    "and ecx, {file_type}",
    "cmp ecx, {regular_file}",
    "je .Lcopy_path",
    "cmp ecx, {directory}",
    "jne .Lrestore_number",
    ".Lcopy_path:",
    find_argument_slot!(),
    "xor eax, eax",
    ".Lnext_byte:",
    "mov r11b, [rsi + rax]",
    "mov [rcx + rax], r11b",
    "inc eax",
    "test r11b, r11b",
    "movabs r11, {page}",
    "jz .Lcopied",
    "cmp eax, 8 * {argument_words}",
    "jb .Lnext_byte",
    "jmp .Lrestore_number",
    // The files of `/proc` and `/sys` may be synthetic.
    ".Lcopied:",
    ".irp prefix, {proc_prefix}, {sys_prefix}",
    "cmp dword ptr [rcx], \\prefix",
    "je .Lrestore_number",
    ".endr",
    "mov eax, {openat}",
    marked_call!(),
    "cmp rax, {descriptors_max}",
    "jae .Lrecord",
    "mov byte ptr [r11 + 8 * {descriptors} + rax], {reading} | {closing}",
    "jmp .Lrecord",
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
    reading = const Operation::Read as u8,
    writing = const Operation::Write as u8,
    closing = const Operation::Close as u8,
    short_writing = const Operation::ShortWrite as u8,
    socket_options = const Operation::Options as u8,
    short_write_bytes_max = const buffered::SHORT_WRITE_BYTES_MAX,
    is_extended = const extended::IS_EXTENDED,
    changes_protection = const extended::CHANGES_PROTECTION,
    machine_devices = const extended::MACHINE_DEVICES,
    system_information = const extended::SYSTEM_INFORMATION,
    sysinfo_words = const extended::SYSINFO_WORDS,
    saved_arguments = const extended::SAVED_ARGUMENTS,
    status = const extended::STATUS,
    arguments = const extended::ARGUMENTS,
    argument_words = const extended::ARGUMENT_WORDS,
    other_open_flags = const !extended::OPEN_FLAGS,
    option_value_max = const extended::OPTION_VALUE_MAX,
    stack_distance_max = const extended::STACK_DISTANCE_MAX,
    proc_prefix = const u32::from_ne_bytes(*b"/pro"),
    sys_prefix = const u32::from_ne_bytes(*b"/sys"),
    mode = const offset_of!(libc::stat, st_mode),
    accessed = const offset_of!(libc::stat, st_atime),
    modified = const offset_of!(libc::stat, st_mtime),
    changed = const offset_of!(libc::stat, st_ctime),
    file_type = const libc::S_IFMT,
    regular_file = const libc::S_IFREG,
    directory = const libc::S_IFDIR,
    working_directory = const libc::AT_FDCWD,
    no_entry = const libc::ENOENT,
    writable = const libc::PROT_WRITE,
    socket_level = const libc::SOL_SOCKET,
    tcp_level = const libc::IPPROTO_TCP,
    socket_error = const libc::SO_ERROR,
    keep_alive = const libc::SO_KEEPALIVE,
    no_delay = const libc::TCP_NODELAY,
    keep_idle = const libc::TCP_KEEPIDLE,
    keep_interval = const libc::TCP_KEEPINTVL,
    getsockopt = const libc::SYS_getsockopt,
    setsockopt = const libc::SYS_setsockopt,
    newfstatat = const libc::SYS_newfstatat,
    statx = const libc::SYS_statx,
    openat = const libc::SYS_openat,
    mprotect = const libc::SYS_mprotect,
    sysinfo = const libc::SYS_sysinfo,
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
