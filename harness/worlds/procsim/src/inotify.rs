//! Makes it cheap to close instances of inotify.
//!
//! The last `close` of an instance sleeps for about 10 ms, until the kernel has freed its watches after an SRCU grace period. If the
//! watches are removed earlier, that period passes while the simulation works, and several instances share one period.

use std::os::fd::{AsRawFd, OwnedFd};

use rustix::fs::inotify::remove_watch;

/// Returns whether `file` is an instance of inotify that had watches. Errors are ignored, because `close` removes what is left.
pub(crate) fn remove_watches(file: &OwnedFd) -> bool {
    let info = std::fs::read_to_string(format!("/proc/self/fdinfo/{}", file.as_raw_fd())).unwrap_or_default();
    let mut had_watches = false;
    for watch in info.lines().filter_map(watch_number) {
        had_watches |= remove_watch(file, watch).is_ok();
    }
    had_watches
}

fn watch_number(line: &str) -> Option<i32> {
    let (number, _) = line.strip_prefix("inotify wd:")?.split_once(' ')?;
    i32::from_str_radix(number, 16).ok()
}

#[cfg(test)]
mod tests {
    use rustix::fs::inotify::{CreateFlags, WatchFlags, add_watch, init};

    use super::*;

    #[test]
    fn all_watches_are_removed() {
        let instance = init(CreateFlags::CLOEXEC).unwrap();
        let directories = [(); 20].map(|()| tempfile::tempdir().unwrap());
        let watches =
            directories.each_ref().map(|it| add_watch(&instance, it.path(), WatchFlags::MODIFY).unwrap());
        assert!(remove_watches(&instance));
        assert!(watches.iter().all(|watch| remove_watch(&instance, *watch).is_err()));
        assert!(!remove_watches(&instance));
    }
}
