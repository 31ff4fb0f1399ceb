//! The inode numbers of the files in a root directory that are not on a tmpfs of the host.
//!
//! The real ones depend on how an image was unpacked, and overlayfs changes them when it copies a file up or drops it from its cache. So
//! files get numbers in the order in which programs find them, on two devices that do not exist.

use std::collections::BTreeMap;

use crate::descriptor::Inode;
use crate::file_times::FileTimes;

/// The device of the image and of the host's changes to it.
pub(crate) const LAYER_DEVICE: u64 = u64::MAX;

/// The device of the directories that several hosts share.
pub(crate) const SHARED_DEVICE: u64 = u64::MAX - 1;

/// The files on [`LAYER_DEVICE`], by their paths.
#[derive(Debug, Default)]
pub(crate) struct LayerInodes {
    numbers: BTreeMap<Vec<u8>, u64>,
    last: u64,
}

/// The files on [`SHARED_DEVICE`], by their real numbers, because each host may have another path for them.
#[derive(Debug, Default)]
pub(crate) struct SharedInodes {
    numbers: BTreeMap<u64, u64>,
    last: u64,
    pub(crate) times: FileTimes,
}

impl LayerInodes {
    pub(crate) fn at(&mut self, path: &[u8]) -> Inode {
        let number = self.numbers.get(path).copied().unwrap_or_else(|| {
            self.last += 1;
            self.numbers.insert(path.to_owned(), self.last);
            self.last
        });
        Inode { device: LAYER_DEVICE, number }
    }

    pub(crate) fn remove(&mut self, path: &[u8]) {
        self.numbers.remove(path);
    }

    pub(crate) fn link(&mut self, from: &[u8], to: &[u8]) {
        let number = self.at(from).number;
        self.numbers.insert(to.to_owned(), number);
    }

    pub(crate) fn rename(&mut self, from: &[u8], to: &[u8]) {
        let moved = self.take(from);
        self.take(to);
        self.put(to, moved);
    }

    pub(crate) fn exchange(&mut self, first: &[u8], second: &[u8]) {
        let of_first = self.take(first);
        let of_second = self.take(second);
        self.put(second, of_first);
        self.put(first, of_second);
    }

    /// Removes a file and all below it. Returns each with the rest of its path.
    fn take(&mut self, path: &[u8]) -> Vec<(Vec<u8>, u64)> {
        let below = [path, b"/"].concat()..[path, &[b'/' + 1]].concat();
        let mut taken = Vec::from_iter(self.numbers.remove_entry(path));
        taken.extend(self.numbers.extract_if(below, |_, _| true));
        taken.into_iter().map(|(whole, number)| (whole[path.len()..].to_owned(), number)).collect()
    }

    fn put(&mut self, path: &[u8], taken: Vec<(Vec<u8>, u64)>) {
        self.numbers.extend(taken.into_iter().map(|(rest, number)| ([path, &rest].concat(), number)));
    }
}

impl SharedInodes {
    pub(crate) fn of(&mut self, real: u64) -> Inode {
        let number = self.numbers.get(&real).copied().unwrap_or_else(|| self.unused().number);
        self.numbers.insert(real, number);
        Inode { device: SHARED_DEVICE, number }
    }

    pub(crate) const fn unused(&mut self) -> Inode {
        self.last += 1;
        Inode { device: SHARED_DEVICE, number: self.last }
    }

    /// The file has lost its last name, and the machine may give its real number to another.
    pub(crate) fn remove(&mut self, inode: Inode) {
        self.numbers.retain(|_, number| *number != inode.number);
    }
}

/// Whether it is one of the two devices.
pub(crate) const fn is_in_root(device: u64) -> bool {
    matches!(device, LAYER_DEVICE | SHARED_DEVICE)
}
