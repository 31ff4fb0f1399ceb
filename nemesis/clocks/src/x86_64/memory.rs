//! Reads and writes the memory of a thread that is not traced.

use std::io::{IoSlice, IoSliceMut};

use nix::errno::Errno;
use nix::sys::uio::{RemoteIoVec, process_vm_readv, process_vm_writev};
use nix::unistd::Pid;

const WORD_BYTES: usize = size_of::<i64>();

pub(crate) fn read(thread: i32, address: u64, count: usize) -> Result<Vec<i64>, Errno> {
    let mut words = vec![[0; WORD_BYTES]; count];
    let bytes = words.as_flattened_mut();
    let remote = RemoteIoVec { base: address as usize, len: bytes.len() };
    let read = process_vm_readv(Pid::from_raw(thread), &mut [IoSliceMut::new(bytes)], &[remote])?;
    if read < remote.len {
        return Err(Errno::EFAULT);
    }
    Ok(words.into_iter().map(i64::from_le_bytes).collect())
}

/// Does nothing if the address is 0.
pub(crate) fn write(thread: i32, address: u64, words: &[i64]) -> Result<(), Errno> {
    if address == 0 {
        return Ok(());
    }
    let bytes: Vec<u8> = words.iter().flat_map(|word| word.to_le_bytes()).collect();
    let remote = RemoteIoVec { base: address as usize, len: bytes.len() };
    process_vm_writev(Pid::from_raw(thread), &[IoSlice::new(&bytes)], &[remote])?;
    Ok(())
}
