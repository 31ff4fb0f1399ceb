//! Emulated user and group ids, for programs that run in a user namespace with a single id.
//!
//! The ids change what a process is told about itself and about the owners of files, and never what it may do. Groups can always be
//! changed, because capabilities are not emulated, and some programs keep theirs to change the group after the user.

use libc::c_long;

/// The calls that read the ids.
pub const GETTERS: [c_long; 7] = [
    libc::SYS_getuid,
    libc::SYS_geteuid,
    libc::SYS_getresuid,
    libc::SYS_getgid,
    libc::SYS_getegid,
    libc::SYS_getresgid,
    libc::SYS_getgroups,
];

/// The calls that change them.
pub const SETTERS: [c_long; 9] = [
    libc::SYS_setuid,
    libc::SYS_setreuid,
    libc::SYS_setresuid,
    libc::SYS_setfsuid,
    libc::SYS_setgid,
    libc::SYS_setregid,
    libc::SYS_setresgid,
    libc::SYS_setfsgid,
    libc::SYS_setgroups,
];

/// `NGROUPS_MAX` of Linux.
const GROUPS_MAX: usize = 65_536;

/// As an argument, it leaves an id as it is.
const UNCHANGED: u32 = u32::MAX;

/// The ids of a process. By default it is root.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Credentials {
    user: Ids,
    group: Ids,
    groups: Vec<u32>,
}

/// The memory of the calling process. Errors are values of `errno`.
pub trait Memory {
    fn read(&self, address: u64, length: usize) -> Result<Vec<u8>, i32>;

    fn write(&self, address: u64, bytes: &[u8]) -> Result<(), i32>;
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Ids {
    real: u32,
    effective: u32,
    saved: u32,
}

impl Credentials {
    /// The effective user, to whom every file seems to belong.
    pub const fn user(&self) -> u32 {
        self.user.effective
    }

    /// The effective group.
    pub const fn group(&self) -> u32 {
        self.group.effective
    }

    /// Makes one of [`GETTERS`] or [`SETTERS`], and returns its result.
    pub fn call(&mut self, number: c_long, args: [u64; 6], memory: &dyn Memory) -> Result<i64, i32> {
        let [first, second, third, ..] = args.map(|argument| argument as u32);
        match number {
            libc::SYS_getuid => return Ok(self.user.real.into()),
            libc::SYS_geteuid | libc::SYS_setfsuid => return Ok(self.user.effective.into()),
            libc::SYS_getgid => return Ok(self.group.real.into()),
            libc::SYS_getegid | libc::SYS_setfsgid => return Ok(self.group.effective.into()),
            libc::SYS_getgroups => return self.list_groups(first as usize, args[1], memory),
            libc::SYS_getresuid => self.user.write(args, memory)?,
            libc::SYS_getresgid => self.group.write(args, memory)?,
            libc::SYS_setuid | libc::SYS_setgid if first == UNCHANGED => return Err(libc::EINVAL),
            libc::SYS_setuid if self.user() == 0 => self.change_user(self.user.with([first; 3]))?,
            libc::SYS_setuid => self.change_user(Ids { effective: first, ..self.user })?,
            libc::SYS_setreuid => self.change_user(self.user.with_real_and_effective(first, second))?,
            libc::SYS_setresuid => self.change_user(self.user.with([first, second, third]))?,
            libc::SYS_setgid => self.group = self.group.with([first; 3]),
            libc::SYS_setregid => self.group = self.group.with_real_and_effective(first, second),
            libc::SYS_setresgid => self.group = self.group.with([first, second, third]),
            libc::SYS_setgroups if GROUPS_MAX < first as usize => return Err(libc::EINVAL),
            libc::SYS_setgroups => {
                let bytes = memory.read(args[1], size_of::<u32>() * first as usize)?;
                self.groups = bytes.as_chunks().0.iter().map(|group| u32::from_ne_bytes(*group)).collect();
                self.groups.sort_unstable();
            }
            _ => return Err(libc::ENOSYS),
        }
        Ok(0)
    }

    fn change_user(&mut self, wanted: Ids) -> Result<(), i32> {
        let is_allowed = self.user() == 0 || wanted.all().iter().all(|id| self.user.all().contains(id));
        if !is_allowed {
            return Err(libc::EPERM);
        }
        self.user = wanted;
        Ok(())
    }

    fn list_groups(&self, room: usize, address: u64, memory: &dyn Memory) -> Result<i64, i32> {
        if room != 0 {
            if room < self.groups.len() {
                return Err(libc::EINVAL);
            }
            memory.write(address, &Vec::from_iter(self.groups.iter().flat_map(|id| id.to_ne_bytes())))?;
        }
        Ok(self.groups.len() as i64)
    }
}

impl Ids {
    const fn all(self) -> [u32; 3] {
        [self.real, self.effective, self.saved]
    }

    fn with(self, [real, effective, saved]: [u32; 3]) -> Self {
        let choose = |new, old| if new == UNCHANGED { old } else { new };
        Self {
            real: choose(real, self.real),
            effective: choose(effective, self.effective),
            saved: choose(saved, self.saved),
        }
    }

    /// The rule of `setreuid(2)`.
    fn with_real_and_effective(self, real: u32, effective: u32) -> Self {
        let new = self.with([real, effective, UNCHANGED]);
        let saves = real != UNCHANGED || effective != UNCHANGED && effective != self.real;
        if saves { Self { saved: new.effective, ..new } } else { new }
    }

    fn write(self, addresses: [u64; 6], memory: &dyn Memory) -> Result<(), i32> {
        self.all()
            .iter()
            .zip(addresses)
            .try_for_each(|(id, address)| memory.write(address, &id.to_ne_bytes()))
    }
}

#[cfg(test)]
mod tests {
    use libc::{EPERM, SYS_setresuid, SYS_setreuid, SYS_setuid};

    use super::*;

    const SAME: u64 = UNCHANGED as u64;

    struct Unmapped;

    impl Memory for Unmapped {
        fn read(&self, _: u64, _: usize) -> Result<Vec<u8>, i32> {
            Err(libc::EFAULT)
        }

        fn write(&self, _: u64, _: &[u8]) -> Result<(), i32> {
            Err(libc::EFAULT)
        }
    }

    /// Checks the real, effective and saved user after root has made `calls`, or the first error.
    fn check(calls: &[(c_long, [u64; 3])], expected: Result<[u32; 3], i32>) {
        let mut credentials = Credentials::default();
        let made = calls.iter().try_for_each(|&(number, [a, b, c])| {
            credentials.call(number, [a, b, c, 0, 0, 0], &Unmapped).map(drop)
        });
        assert_eq!(made.map(|()| credentials.user.all()), expected, "{calls:?}");
    }

    #[test]
    fn a_process_returns_to_root_only_if_it_has_kept_that_id() {
        check(&[(SYS_setuid, [7, 0, 0]), (SYS_setuid, [7, 0, 0])], Ok([7; 3]));
        check(&[(SYS_setuid, [7, 0, 0]), (SYS_setuid, [0; 3])], Err(EPERM));
        check(&[(SYS_setresuid, [SAME, 7, SAME]), (SYS_setuid, [0; 3])], Ok([0; 3]));
        check(&[(SYS_setreuid, [SAME, 7, 0])], Ok([0, 7, 7]));
        check(&[(SYS_setreuid, [7, 7, 0]), (SYS_setresuid, [SAME, 0, SAME])], Err(EPERM));
    }
}
