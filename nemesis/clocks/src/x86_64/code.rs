//! The machine code that is injected into programs, and its addresses there.
//!
//! Programs read the time through the vDSO, which the kernel maps into every process. A program with a separate clock gets a copy of the
//! vDSO whose time functions are those below. They read the machine's monotonic clock, and compute the node's time from that and
//! from the [setting](crate::setting) of its clock.
//!
//! ```text
//! CLOCK    the page of the clock, shared and read-only
//! IMAGE    the copy of the vDSO, with other addresses of functions
//! CODE     the functions below
//! TABLE    the addresses of the true functions in this process, the clock's first
//! ```
//!
//! The addresses are the same in all processes. They are below all programs, which begin at 4 MiB or higher.

use std::arch::global_asm;

use crate::clock::{PAGE_BYTES, layout};
use crate::machine::MACHINE_CLOCK;
use crate::setting::{MONOTONIC_CLOCKS, WALL_CLOCKS};

/// The address of the clock's page.
pub(crate) const CLOCK: usize = 0x2_0000;

/// The address of the copy of the vDSO.
pub(crate) const IMAGE: usize = CLOCK + PAGE_BYTES;

/// The size of the largest vDSO that can be copied. Current kernels use two pages.
pub(crate) const IMAGE_BYTES: usize = 8 * PAGE_BYTES;

/// The address of the injected code.
pub(crate) const CODE: usize = IMAGE + IMAGE_BYTES;

/// The size of the code with its table.
pub(crate) const CODE_BYTES: usize = PAGE_BYTES;

/// The address of the table of original functions, in the same page as the code.
pub(crate) const TABLE: usize = CODE + CODE_BYTES - 8 * TABLE_LENGTH;

/// How many functions a vDSO can have.
pub(crate) const TABLE_LENGTH: usize = 16;

/// The index of the original `clock_gettime` in the table.
pub(crate) const CLOCK_GETTIME: usize = 0;

/// The index of the original `gettimeofday` in the table.
pub(crate) const GETTIMEOFDAY: usize = 1;

/// An unused system call number. The loader calls it to request the descriptors that it maps.
pub(crate) const ASK: u32 = 0x1c_10c5;

/// Another one. The injected code calls it to have the remaining time of a translated call written.
pub(crate) const REMAINING: u32 = ASK + 1;

unsafe extern "C" {
    static clocks_code: u8;
    static clocks_clock_gettime: u8;
    static clocks_gettimeofday: u8;
    static clocks_time: u8;
    static clocks_others: u8;
    static clocks_system_call: u8;
    static clocks_wait: u8;
    static clocks_code_end: u8;
    static clocks_loader: u8;
    static clocks_loader_end: u8;
}

/// The functions that programs call.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Functions {
    pub(crate) clock_gettime: usize,
    pub(crate) gettimeofday: usize,
    pub(crate) time: usize,
    /// The first of [`TABLE_LENGTH`] trampolines, [`OTHER_BYTES`] apart. Each jumps to the original function with the same index in the
    /// table.
    pub(crate) others: usize,
    /// Reads a clock by a system call, without adding anything.
    pub(crate) system_call: usize,
    /// Repeats a system call with a translated timeout. The stack holds the program's `rip`, `rsp`, `rdi`, `rdx`, `r10` and `r8`, and then
    /// the address for the remaining time, the number of the call and its deadline.
    pub(crate) wait: usize,
}

/// The distance between two trampolines.
pub(crate) const OTHER_BYTES: usize = 8;

/// The addresses of the functions in a program.
pub(crate) fn functions() -> Functions {
    let address = |symbol: *const u8| CODE + symbol.addr() - (&raw const clocks_code).addr();
    Functions {
        clock_gettime: address(&raw const clocks_clock_gettime),
        gettimeofday: address(&raw const clocks_gettimeofday),
        time: address(&raw const clocks_time),
        others: address(&raw const clocks_others),
        system_call: address(&raw const clocks_system_call),
        wait: address(&raw const clocks_wait),
    }
}

/// The code that is mapped at [`CODE`].
pub(crate) fn code() -> &'static [u8] {
    // SAFETY: the bytes between two symbols of one section.
    unsafe { between(&raw const clocks_code, &raw const clocks_code_end) }
}

/// The code that a new program runs first. It maps everything, and ends with a trap. It leaves the addresses of the two mappings in `r12`
/// and `r13`, and is position-independent.
pub(crate) fn loader() -> &'static [u8] {
    // SAFETY: the bytes between two symbols of one section.
    unsafe { between(&raw const clocks_loader, &raw const clocks_loader_end) }
}

/// # Safety
/// Both must be in the same section, in this order.
unsafe fn between(start: *const u8, end: *const u8) -> &'static [u8] {
    // SAFETY: guaranteed by the caller.
    unsafe { std::slice::from_raw_parts(start, end.addr() - start.addr()) }
}

/// A bit for each of these clock ids.
const fn mask(ids: &[i32]) -> u32 {
    match ids {
        [] => 0,
        [first, others @ ..] => 1 << *first | mask(others),
    }
}

global_asm!(
    ".pushsection .rodata.clocks, \"a\", @progbits",
    ".irp symbol, code, clock_gettime, gettimeofday, time, others, system_call, wait, code_end, loader, loader_end",
    ".globl clocks_\\symbol",
    ".hidden clocks_\\symbol",
    ".endr",
    ".balign 16",
    "clocks_code:",
    // int clock_gettime(int clock, struct timespec *time). It computes `Setting::read`.
    "clocks_clock_gettime:",
    "    cmp edi, 31",
    "    ja 1f",
    "    mov eax, {wall_clocks} | {monotonic_clocks}",
    "    bt eax, edi",
    "    jc 3f",
    "1:  cmp edi, {machine_clock}",
    "    jne 2f",
    "    mov edi, {monotonic}",
    "2:  jmp qword ptr [{true_clock_gettime}]",
    "3:  push rbx",
    "    push r12",
    "    push r13",
    "    mov rbx, rsi",
    "    mov r13d, edi",
    "4:  mov r12, qword ptr [{clock}]",
    "    mov edi, {monotonic}",
    "    mov rsi, rbx",
    "    call qword ptr [{true_clock_gettime}]",
    "    test eax, eax",
    "    jnz 9f",
    // rsi: the result. rcx: the time since the clock was set.
    "    imul rsi, qword ptr [rbx], 1000000000",
    "    add rsi, qword ptr [rbx + 8]",
    "    mov rcx, rsi",
    "    sub rcx, qword ptr [{clock} + {since}]",
    "    jns 5f",
    "    xor ecx, ecx",
    "5:  mov rax, rcx",
    "    imul qword ptr [{clock} + {gained}]",
    "    shrd rax, rdx, 32",
    "    add rsi, rax",
    "    add rsi, qword ptr [{clock} + {origins} + 8 * r13]",
    "    mov eax, {wall_clocks}",
    "    bt eax, r13d",
    "    jc 6f",
    "    add rsi, qword ptr [{clock} + {monotonic_ahead}]",
    "    jmp 7f",
    "6:  add rsi, qword ptr [{clock} + {wall_ahead}]",
    "    mov r8, qword ptr [{clock} + {half_period}]",
    "    test r8, r8",
    "    jz 7f",
    "    mov rax, rcx",
    "    xor edx, edx",
    "    div r8",
    "    test al, 1",
    "    jz 7f",
    "    add rsi, qword ptr [{clock} + {swing}]",
    // Again if the setting was being written.
    "7:  test r12b, 1",
    "    jnz 4b",
    "    cmp r12, qword ptr [{clock}]",
    "    jne 4b",
    "    mov rax, rsi",
    "    mov ecx, 1000000000",
    "    cqo",
    "    idiv rcx",
    "    test rdx, rdx",
    "    jns 8f",
    "    add rdx, rcx",
    "    dec rax",
    "8:  mov qword ptr [rbx], rax",
    "    mov qword ptr [rbx + 8], rdx",
    "    xor eax, eax",
    "9:  pop r13",
    "    pop r12",
    "    pop rbx",
    "    ret",
    // int gettimeofday(struct timeval *time, struct timezone *zone)
    "    .balign 16",
    "clocks_gettimeofday:",
    "    push rbx",
    "    sub rsp, 16",
    "    mov rbx, rdi",
    "    test rsi, rsi",
    "    jz 1f",
    "    xor edi, edi",
    "    call qword ptr [{true_gettimeofday}]",
    "1:  test rbx, rbx",
    "    jz 2f",
    "    xor edi, edi",
    "    mov rsi, rsp",
    "    call clocks_clock_gettime",
    "    mov rax, qword ptr [rsp]",
    "    mov qword ptr [rbx], rax",
    "    mov rax, qword ptr [rsp + 8]",
    "    xor edx, edx",
    "    mov ecx, 1000",
    "    div rcx",
    "    mov qword ptr [rbx + 8], rax",
    "2:  xor eax, eax",
    "    add rsp, 16",
    "    pop rbx",
    "    ret",
    // time_t time(time_t *time)
    "    .balign 16",
    "clocks_time:",
    "    push rbx",
    "    sub rsp, 16",
    "    mov rbx, rdi",
    "    mov edi, {coarse}",
    "    mov rsi, rsp",
    "    call clocks_clock_gettime",
    "    mov rax, qword ptr [rsp]",
    "    test rbx, rbx",
    "    jz 1f",
    "    mov qword ptr [rbx], rax",
    "1:  add rsp, 16",
    "    pop rbx",
    "    ret",
    // All other functions of the vDSO.
    "    .balign 16",
    "clocks_others:",
    ".set clocks_place, {table}",
    ".rept {table_length}",
    "    .byte 0xff, 0x24, 0x25", // jmp qword ptr [address]
    "    .long clocks_place",
    "    .byte 0xcc",
    ".set clocks_place, clocks_place + 8",
    ".endr",
    // Reads a clock that the vDSO does not support with a system call.
    "    .balign 16",
    "clocks_system_call:",
    "    mov eax, {clock_gettime}",
    "    syscall",
    "    ret",
    // Makes the call with the translated timeout, then returns as if the program had made it.
    "    .balign 16",
    "clocks_wait:",
    "    syscall",
    "    mov rdi, qword ptr [rsp + 48]",
    "    test rdi, rdi",
    "    jz 2f",
    "    mov rdx, qword ptr [rsp + 56]",
    "    mov r10, qword ptr [rsp + 64]",
    "    mov r8, rax",
    "1:  mov eax, {remaining}",
    "    syscall",
    "    cmp eax, -{eintr}",
    "    je 1b",
    "    mov rax, r8",
    "2:  mov rcx, qword ptr [rsp]",
    "    mov rdi, qword ptr [rsp + 16]",
    "    mov rdx, qword ptr [rsp + 24]",
    "    mov r10, qword ptr [rsp + 32]",
    "    mov r8, qword ptr [rsp + 40]",
    "    mov rsp, qword ptr [rsp + 8]",
    "    jmp rcx",
    "clocks_code_end:",
    // What a new program runs first.
    "    .balign 16",
    "clocks_loader:",
    "    xor edi, edi", // the clock
    "    mov eax, {ask}",
    "    syscall",
    "    mov r8, rax",
    "    mov edi, {clock}",
    "    mov esi, {page_bytes}",
    "    mov edx, {read}",
    "    mov r10d, {shared}",
    "    xor r9d, r9d",
    "    mov eax, {mmap}",
    "    syscall",
    "    mov r12, rax",
    "    mov edi, r8d",
    "    mov eax, {close}",
    "    syscall",
    "    mov edi, 1", // the image with the code
    "    mov eax, {ask}",
    "    syscall",
    "    mov r8, rax",
    "    mov edi, {image}",
    "    mov esi, {image_bytes}",
    "    mov edx, {execute}",
    "    mov r10d, {private}",
    "    xor r9d, r9d",
    "    mov eax, {mmap}",
    "    syscall",
    "    mov r13, rax",
    "    mov edi, r8d",
    "    mov eax, {close}",
    "    syscall",
    "    int3",
    "clocks_loader_end:",
    ".popsection",
    wall_clocks = const mask(&WALL_CLOCKS),
    monotonic_clocks = const mask(&MONOTONIC_CLOCKS),
    machine_clock = const MACHINE_CLOCK,
    true_clock_gettime = const TABLE + 8 * CLOCK_GETTIME,
    true_gettimeofday = const TABLE + 8 * GETTIMEOFDAY,
    coarse = const libc::CLOCK_REALTIME_COARSE,
    monotonic = const libc::CLOCK_MONOTONIC,
    clock = const CLOCK,
    origins = const layout::ORIGINS,
    monotonic_ahead = const layout::MONOTONIC_AHEAD,
    wall_ahead = const layout::WALL_AHEAD,
    gained = const layout::GAINED,
    swing = const layout::SWING,
    half_period = const layout::HALF_PERIOD,
    since = const layout::SINCE,
    table = const TABLE,
    table_length = const TABLE_LENGTH,
    ask = const ASK,
    remaining = const REMAINING,
    eintr = const libc::EINTR,
    page_bytes = const PAGE_BYTES,
    image = const IMAGE,
    image_bytes = const IMAGE_BYTES + CODE_BYTES,
    read = const libc::PROT_READ,
    execute = const libc::PROT_READ | libc::PROT_EXEC,
    shared = const libc::MAP_SHARED | libc::MAP_FIXED_NOREPLACE,
    private = const libc::MAP_PRIVATE | libc::MAP_FIXED_NOREPLACE,
    clock_gettime = const libc::SYS_clock_gettime,
    mmap = const libc::SYS_mmap,
    close = const libc::SYS_close,
);
