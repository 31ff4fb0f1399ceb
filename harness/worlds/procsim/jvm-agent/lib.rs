//! A JVMTI agent that sets one-shot breakpoints in bytecode. It decides nothing: it tells the simulation which classes there are, and asks
//! it where to put breakpoints. `build.rs` compiles it, and `code::jvm` answers it.
//!
//! It never fails the JVM. Without its capabilities it stays silent, and the JVM then has no sites for stalls.

#![no_std]

mod interfaces;
mod protocol;

use core::arch::asm;

use self::interfaces::{Callbacks, Event, JavaVm, Jni, Jvmti, MethodId, Object};
use self::protocol::{
    ADD_CLASS, AWAIT_METHOD, CHOOSE_LOCATIONS, LOCATIONS_MAX, Method, NEXT_METHOD, REACH_LOCATION,
};

const TUXCALL: u64 = 184;

#[unsafe(export_name = "Agent_OnLoad")]
extern "C" fn on_load(vm: JavaVm) -> i32 {
    prepare(vm);
    0
}

fn prepare(vm: JavaVm) -> Option<()> {
    let jvmti = vm.jvmti()?;
    // HotSpot has breakpoints only if an agent asks for them now, and gives them to one agent at a time. A debugger that the user has
    // configured needs them to start, so they are returned, and taken again once all agents have been loaded.
    jvmti.add_capabilities()?;
    jvmti.relinquish_capabilities()?;
    jvmti.set_callbacks(&Callbacks {
        vm_init: on_vm_init,
        unused_51_to_55: [0; _],
        class_prepare: on_class_prepare,
        unused_57_to_61: [0; _],
        breakpoint: on_breakpoint,
    })?;
    jvmti.enable(Event::VmInit)
}

extern "C" fn on_vm_init(jvmti: Jvmti, jni: Jni, _thread: Object) {
    start(jvmti, jni);
}

fn start(jvmti: Jvmti, jni: Jni) -> Option<()> {
    jvmti.add_capabilities()?;
    jvmti.run_agent_thread(jni.new_thread(c"tribunal")?, serve)?;
    jvmti.enable(Event::Breakpoint)?;
    jvmti.enable(Event::ClassPrepare)?;
    // The classes of an AOT cache are prepared already, and get no event.
    jvmti.for_each_prepared_class(|class| add_class(jvmti, class));
    Some(())
}

/// The agent's own thread.
extern "C" fn serve(jvmti: Jvmti, _jni: Jni, _argument: u64) {
    loop {
        set_breakpoints(jvmti, AWAIT_METHOD);
    }
}

/// No code of the class has run yet.
extern "C" fn on_class_prepare(jvmti: Jvmti, _jni: Jni, _thread: Object, class: Object) {
    add_class(jvmti, class);
}

fn add_class(jvmti: Jvmti, class: Object) {
    if jvmti.class_loader(class).is_none() {
        return;
    }
    let signature = jvmti.class_signature(class);
    let source = jvmti.source_file(class);
    let methods = jvmti.methods(class);
    if 0 < request(ADD_CLASS, [signature.address, source.address, methods.address, methods.length()]) {
        set_breakpoints(jvmti, NEXT_METHOD);
    }
}

extern "C" fn on_breakpoint(jvmti: Jvmti, _jni: Jni, _thread: Object, method: MethodId, location: u64) {
    // Only the first of the threads that are here succeeds.
    if jvmti.clear_breakpoint(method, location).is_some() {
        request_about(jvmti, method, REACH_LOCATION, location);
    }
}

fn set_breakpoints(jvmti: Jvmti, next: u64) {
    while let id @ 1.. = request(next, [0; _]) {
        let mut locations = [0; LOCATIONS_MAX];
        let count = request_about(jvmti, MethodId(id), CHOOSE_LOCATIONS, locations.as_mut_ptr() as u64);
        for location in locations.into_iter().take(count as usize) {
            jvmti.set_breakpoint(MethodId(id), location);
        }
    }
}

fn request_about(jvmti: Jvmti, id: MethodId, kind: u64, argument: u64) -> u64 {
    let name = jvmti.name(id);
    let descriptor = jvmti.descriptor(id);
    let bytecode = jvmti.bytecode(id);
    let lines = jvmti.lines(id);
    let method = Method {
        id: id.0,
        name: name.address,
        descriptor: descriptor.address,
        bytecode: bytecode.address,
        bytecode_length: bytecode.length(),
        lines: lines.address,
        line_count: lines.length(),
    };
    request(kind, [&raw const method as u64, argument, 0, 0])
}

/// Returns 0 for an error.
fn request(kind: u64, arguments: [u64; 4]) -> u64 {
    let result: i64;
    // SAFETY: The simulation writes only where the protocol says that there is room.
    unsafe {
        asm!(
            "syscall",
            inlateout("rax") TUXCALL => result,
            in("rdi") kind,
            in("rsi") arguments[0],
            in("rdx") arguments[1],
            in("r10") arguments[2],
            in("r8") arguments[3],
            lateout("rcx") _,
            lateout("r11") _,
            options(nostack),
        );
    }
    result.try_into().unwrap_or(0)
}

#[panic_handler]
fn panic(_: &core::panic::PanicInfo<'_>) -> ! {
    // SAFETY: This instruction only raises SIGILL.
    unsafe { asm!("ud2", options(noreturn)) }
}
