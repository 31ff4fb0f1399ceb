//! The functions of JNI and JVMTI that the agent calls. Each is found by its position in a table, which the specifications fix.

use core::ffi::{CStr, c_char, c_void};
use core::ptr::null_mut;

const JVMTI_VERSION_1_0: i32 = 0x3001_0000;
const ENABLE: i32 = 1;
const CLASS_STATUS_PREPARED: i32 = 2;
const NORMAL_PRIORITY: i32 = 5;

/// The positions of `can_get_bytecodes`, `can_get_source_file_name`, `can_get_line_numbers` and `can_generate_breakpoint_events`.
const CAPABILITIES: u128 = 1 << 3 | 1 << 11 | 1 << 12 | 1 << 19;

/// Calls the function at `$index` in the table of an interface.
macro_rules! call {
    ($interface:expr, $index:expr, fn($($type:ty),*) -> $result:ty $(, $argument:expr)*) => {
        // SAFETY: The JVM has passed the interface, and each caller gives the signature that the specification has for this index.
        unsafe {
            let table = *$interface.0.cast::<*const unsafe extern "C" fn(*mut c_void $(, $type)*) -> $result>();
            (*table.add($index))($interface.0 $(, $argument)*)
        }
    };
}

/// The same for JVMTI, whose specification counts from 1. Returns `None` for an error.
macro_rules! jvmti {
    ($jvmti:expr, $position:expr $(, $argument:expr => $type:ty)*) => {
        (call!($jvmti, $position - 1, fn($($type),*) -> i32 $(, $argument)*) == 0).then_some(())
    };
}

#[repr(transparent)]
#[derive(Clone, Copy)]
pub(crate) struct JavaVm(*mut c_void);

#[repr(transparent)]
#[derive(Clone, Copy)]
pub(crate) struct Jni(*mut c_void);

#[repr(transparent)]
#[derive(Clone, Copy)]
pub(crate) struct Jvmti(*mut c_void);

/// A reference to an object, a thread or a class. 0 is null.
#[repr(transparent)]
#[derive(Clone, Copy)]
pub(crate) struct Object(u64);

/// It may outlive its class. JVMTI then returns an error.
#[repr(transparent)]
#[derive(Clone, Copy)]
pub(crate) struct MethodId(pub(crate) u64);

/// The beginning of a `jvmtiEventCallbacks`.
#[repr(C)]
pub(crate) struct Callbacks {
    pub(crate) vm_init: extern "C" fn(Jvmti, Jni, Object),
    pub(crate) unused_51_to_55: [u64; 5],
    pub(crate) class_prepare: extern "C" fn(Jvmti, Jni, Object, Object),
    pub(crate) unused_57_to_61: [u64; 5],
    pub(crate) breakpoint: extern "C" fn(Jvmti, Jni, Object, MethodId, u64),
}

#[derive(Clone, Copy)]
pub(crate) enum Event {
    VmInit = 50,
    ClassPrepare = 56,
    Breakpoint = 62,
}

/// A string or an array that JVMTI has allocated. Its address is 0 if JVMTI did not have it.
pub(crate) struct Allocation {
    jvmti: Jvmti,
    pub(crate) address: u64,
    /// Of an array.
    length: u32,
}

impl JavaVm {
    pub(crate) fn jvmti(self) -> Option<Jvmti> {
        let mut jvmti = Jvmti(null_mut());
        (call!(self, 6, fn(&mut Jvmti, i32) -> i32, &mut jvmti, JVMTI_VERSION_1_0) == 0).then_some(jvmti)
    }
}

impl Jni {
    /// A thread that has not been started.
    pub(crate) fn new_thread(self, name: &CStr) -> Option<Object> {
        let class = call!(self, 6, fn(*const c_char) -> Object, c"java/lang/Thread".as_ptr()).non_null()?;
        let init = c"<init>".as_ptr();
        let descriptor = c"(Ljava/lang/String;)V".as_ptr();
        let constructor =
            call!(self, 33, fn(Object, *const c_char, *const c_char) -> MethodId, class, init, descriptor);
        let name = call!(self, 167, fn(*const c_char) -> Object, name.as_ptr()).non_null()?;
        call!(self, 30, fn(Object, MethodId, &Object) -> Object, class, constructor, &name).non_null()
    }
}

impl Jvmti {
    pub(crate) fn add_capabilities(self) -> Option<()> {
        jvmti!(self, 142, &CAPABILITIES => &u128)
    }

    pub(crate) fn relinquish_capabilities(self) -> Option<()> {
        jvmti!(self, 143, &CAPABILITIES => &u128)
    }

    pub(crate) fn set_callbacks(self, callbacks: &Callbacks) -> Option<()> {
        jvmti!(self, 122, callbacks => &Callbacks, size_of::<Callbacks>() as i32 => i32)
    }

    /// For all threads.
    pub(crate) fn enable(self, event: Event) -> Option<()> {
        jvmti!(self, 2, ENABLE => i32, event as i32 => i32, Object(0) => Object)
    }

    pub(crate) fn run_agent_thread(self, thread: Object, main: extern "C" fn(Self, Jni, u64)) -> Option<()> {
        jvmti!(self, 12, thread => Object, main => extern "C" fn(Self, Jni, u64), 0 => u64, NORMAL_PRIORITY => i32)
    }

    pub(crate) fn set_breakpoint(self, method: MethodId, location: u64) -> Option<()> {
        jvmti!(self, 38, method => MethodId, location => u64)
    }

    pub(crate) fn clear_breakpoint(self, method: MethodId, location: u64) -> Option<()> {
        jvmti!(self, 39, method => MethodId, location => u64)
    }

    pub(crate) fn for_each_prepared_class(self, visit: impl Fn(Object)) {
        let classes =
            self.allocate(|it| jvmti!(self, 78, &mut it.length => &mut u32, &mut it.address => &mut u64));
        for index in 0..classes.length as usize {
            // SAFETY: JVMTI has allocated an array of so many references.
            let class = unsafe { *(classes.address as *const Object).add(index) };
            let mut status = 0;
            jvmti!(self, 49, class => Object, &mut status => &mut i32);
            if status & CLASS_STATUS_PREPARED != 0 {
                visit(class);
            }
        }
    }

    /// `None` for the classes of the bootstrap loader.
    pub(crate) fn class_loader(self, class: Object) -> Option<Object> {
        let mut loader = Object(0);
        jvmti!(self, 57, class => Object, &mut loader => &mut Object)?;
        loader.non_null()
    }

    pub(crate) fn class_signature(self, class: Object) -> Allocation {
        self.allocate(|it| jvmti!(self, 48, class => Object, &mut it.address => &mut u64, 0 => u64))
    }

    pub(crate) fn source_file(self, class: Object) -> Allocation {
        self.allocate(|it| jvmti!(self, 50, class => Object, &mut it.address => &mut u64))
    }

    pub(crate) fn methods(self, class: Object) -> Allocation {
        self.allocate(
            |it| jvmti!(self, 52, class => Object, &mut it.length => &mut u32, &mut it.address => &mut u64),
        )
    }

    pub(crate) fn name(self, method: MethodId) -> Allocation {
        self.allocate(
            |it| jvmti!(self, 64, method => MethodId, &mut it.address => &mut u64, 0 => u64, 0 => u64),
        )
    }

    pub(crate) fn descriptor(self, method: MethodId) -> Allocation {
        self.allocate(
            |it| jvmti!(self, 64, method => MethodId, 0 => u64, &mut it.address => &mut u64, 0 => u64),
        )
    }

    pub(crate) fn lines(self, method: MethodId) -> Allocation {
        self.allocate(|it| jvmti!(self, 70, method => MethodId, &mut it.length => &mut u32, &mut it.address => &mut u64))
    }

    pub(crate) fn bytecode(self, method: MethodId) -> Allocation {
        self.allocate(|it| jvmti!(self, 75, method => MethodId, &mut it.length => &mut u32, &mut it.address => &mut u64))
    }

    fn allocate(self, fill: impl FnOnce(&mut Allocation) -> Option<()>) -> Allocation {
        let mut allocation = Allocation { jvmti: self, address: 0, length: 0 };
        if fill(&mut allocation).is_none() {
            // After an error, the results are undefined.
            (allocation.address, allocation.length) = (0, 0);
        }
        allocation
    }
}

impl Object {
    fn non_null(self) -> Option<Self> {
        (self.0 != 0).then_some(self)
    }
}

impl Allocation {
    pub(crate) fn length(&self) -> u64 {
        self.length.into()
    }
}

impl Drop for Allocation {
    fn drop(&mut self) {
        jvmti!(self.jvmti, 47, self.address => u64);
    }
}
