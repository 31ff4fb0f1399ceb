//! The unsafe calls of the module `debug`.

use libc::{user_fpregs_struct, user_regs_struct};

pub(crate) const fn register_bytes(regs: user_regs_struct) -> [u8; size_of::<user_regs_struct>()] {
    // SAFETY: the structure consists of integers, without padding between them.
    unsafe { std::mem::transmute(regs) }
}

pub(crate) const fn floating_point_bytes(regs: user_fpregs_struct) -> [u8; size_of::<user_fpregs_struct>()] {
    // SAFETY: as above. The kernel has written all of it, also the reserved words at its end.
    unsafe { std::mem::transmute(regs) }
}
