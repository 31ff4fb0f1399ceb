//! The machine code that is injected into programs, and its addresses there.
//!
//! Programs read the time through the vDSO, which the kernel maps into every process. A program with a separate clock gets a copy of the
//! vDSO whose time functions are those below. They call the original functions and add the offset of the [clock](crate::clock).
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

/// The wall clocks: `CLOCK_REALTIME`, `CLOCK_REALTIME_COARSE` and `CLOCK_TAI`.
pub(crate) const TIMES_OF_DAY: [i32; 3] =
    [libc::CLOCK_REALTIME, libc::CLOCK_REALTIME_COARSE, libc::CLOCK_TAI];

/// An unused system call number. The loader calls it to request the descriptors that it maps.
pub(crate) const ASK: u32 = 0x1c_10c5;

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
    /// Repeats a system call with an adjusted deadline. The stack holds the registers and addresses of [`Frame`](crate::wait::Frame).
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

global_asm!(
    ".pushsection .rodata.clocks, \"a\", @progbits",
    ".irp symbol, code, clock_gettime, gettimeofday, time, others, system_call, wait, code_end, loader, loader_end",
    ".globl clocks_\\symbol",
    ".hidden clocks_\\symbol",
    ".endr",
    ".balign 16",
    "clocks_code:",
    // int clock_gettime(int clock, struct timespec *time)
    "clocks_clock_gettime:",
    "    cmp edi, 31",
    "    ja 1f",
    "    mov eax, {times_of_day}",
    "    bt eax, edi",
    "    jc 2f",
    "1:  jmp qword ptr [{true_clock_gettime}]",
    "2:  push rbx",
    "    sub rsp, 16",
    "    mov rbx, rsi",
    "    call qword ptr [{true_clock_gettime}]",
    "    test eax, eax",
    "    jnz 4f",
    "    call clocks_ahead",
    "    add rax, qword ptr [rbx + 8]",
    "    mov ecx, 1000000000",
    "    cqo",
    "    idiv rcx",
    "    test rdx, rdx",
    "    jns 3f",
    "    add rdx, rcx",
    "    dec rax",
    "3:  add qword ptr [rbx], rax",
    "    mov qword ptr [rbx + 8], rdx",
    "    xor eax, eax",
    "4:  add rsp, 16",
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
    // The offset of the clock in nanoseconds: `Clock::nanos_ahead`.
    "    .balign 16",
    "clocks_ahead:",
    "    push r12",
    "    push r13",
    "    sub rsp, 24",
    "1:  mov r12, qword ptr [{clock}]",
    "    mov r13d, r12d",
    "    and r13d, {last_setting}",
    "    shl r13d, {setting_bits}",
    "    add r13d, {clock} + {settings_at}",
    "    mov rax, qword ptr [r13 + {gained}]",
    "    or rax, qword ptr [r13 + {half_period}]",
    "    mov rax, qword ptr [r13 + {ahead}]",
    "    jz 3f",
    "    mov edi, {monotonic}",
    "    mov rsi, rsp",
    "    call qword ptr [{true_clock_gettime}]",
    "    imul rcx, qword ptr [rsp], 1000000000",
    "    add rcx, qword ptr [rsp + 8]",
    "    sub rcx, qword ptr [r13 + {since}]",
    "    jns 2f",
    "    xor ecx, ecx",
    "2:  mov rax, rcx",
    "    imul qword ptr [r13 + {gained}]",
    "    shrd rax, rdx, 32",
    "    add rax, qword ptr [r13 + {ahead}]",
    "    mov r8, qword ptr [r13 + {half_period}]",
    "    test r8, r8",
    "    jz 3f",
    "    mov r9, rax",
    "    mov rax, rcx",
    "    xor edx, edx",
    "    div r8",
    "    test al, 1",
    "    mov rax, r9",
    "    jz 3f",
    "    add rax, qword ptr [r13 + {swing}]",
    "3:  cmp r12, qword ptr [{clock}]",
    "    jne 1b",
    "    add rsp, 24",
    "    pop r13",
    "    pop r12",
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
    // Makes the call with the adjusted deadline, then returns as if the program had made it.
    "    .balign 16",
    "clocks_wait:",
    "    syscall",
    "    mov rcx, qword ptr [rsp]",
    "    mov rdx, qword ptr [rsp + 16]",
    "    mov r10, qword ptr [rsp + 24]",
    "    mov r8, qword ptr [rsp + 32]",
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
    times_of_day = const 1 << TIMES_OF_DAY[0] | 1 << TIMES_OF_DAY[1] | 1 << TIMES_OF_DAY[2],
    true_clock_gettime = const TABLE + 8 * CLOCK_GETTIME,
    true_gettimeofday = const TABLE + 8 * GETTIMEOFDAY,
    coarse = const libc::CLOCK_REALTIME_COARSE,
    monotonic = const libc::CLOCK_MONOTONIC,
    clock = const CLOCK,
    settings_at = const layout::SETTINGS_AT,
    last_setting = const layout::LAST_SETTING,
    setting_bits = const layout::SETTING_BITS,
    ahead = const layout::AHEAD,
    gained = const layout::GAINED,
    swing = const layout::SWING,
    half_period = const layout::HALF_PERIOD,
    since = const layout::SINCE,
    table = const TABLE,
    table_length = const TABLE_LENGTH,
    ask = const ASK,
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
