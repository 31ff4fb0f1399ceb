//! How to enable a feature that the lab needs: a pure function of the error and a few settings of the machine.

use std::fs;
use std::io;
use std::path::Path;

use nix::unistd::geteuid;

use super::feature::Feature;

/// The settings on which remedies depend.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Machine {
    pub(crate) is_root: bool,
    pub(crate) is_container: bool,
    /// `kernel.apparmor_restrict_unprivileged_userns`, if there is one.
    pub(crate) apparmor_restricts: Option<u64>,
    /// `kernel.unprivileged_userns_clone`, if there is one.
    pub(crate) userns_clone: Option<u64>,
    /// `user.max_user_namespaces`.
    pub(crate) user_namespaces_max: Option<u64>,
    /// `kernel.yama.ptrace_scope`, if there is one.
    pub(crate) ptrace_scope: Option<u64>,
}

impl Machine {
    /// The settings of this machine.
    pub(crate) fn read() -> Self {
        Self {
            is_root: geteuid().is_root(),
            is_container: ["/.dockerenv", "/run/.containerenv"].iter().any(|path| Path::new(path).exists()),
            apparmor_restricts: sysctl("kernel/apparmor_restrict_unprivileged_userns"),
            userns_clone: sysctl("kernel/unprivileged_userns_clone"),
            user_namespaces_max: sysctl("user/max_user_namespaces"),
            ptrace_scope: sysctl("kernel/yama/ptrace_scope"),
        }
    }
}

fn sysctl(name: &str) -> Option<u64> {
    fs::read_to_string(format!("/proc/sys/{name}")).ok()?.trim().parse().ok()
}

const PRIVILEGED_CONTAINER: &str = "start the container with: docker run --privileged";
const FILTERS: &str = "boot a kernel with CONFIG_SECCOMP_FILTER, 5.9 or later";
const WITH_SUDO: &str = "run it with: sudo";

/// How to enable `part`.
pub(crate) fn remedy(part: Feature, error: &io::Error, machine: &Machine) -> String {
    match part {
        Feature::Users => users(error, machine),
        Feature::Namespaces => namespaces(error, machine),
        Feature::Mounts => in_container_or(machine, WITH_SUDO).to_owned(),
        Feature::Tun => device(error, machine, "/dev/net/tun", "tun"),
        Feature::Disks => device(error, machine, "/dev/fuse", "fuse"),
        Feature::Clocks => clocks(machine).to_owned(),
        Feature::TcpWaits => "boot Linux 6.15 or later".to_owned(),
        Feature::Calls => in_container_or(machine, FILTERS).to_owned(),
    }
}

fn users(error: &io::Error, machine: &Machine) -> String {
    let is_errno = |errno: i32| error.raw_os_error() == Some(errno);
    if is_errno(libc::ENOSPC) || machine.user_namespaces_max == Some(0) {
        "type: sudo sysctl -w user.max_user_namespaces=15000".to_owned()
    } else if is_errno(libc::EINVAL) || is_errno(libc::ENOSYS) {
        "boot a kernel with CONFIG_USER_NS".to_owned()
    } else if machine.is_container {
        PRIVILEGED_CONTAINER.to_owned()
    } else if machine.is_root {
        "allow CAP_SYS_ADMIN and unshare(2) in the sandbox that runs tribunal".to_owned()
    } else if machine.apparmor_restricts == Some(1) {
        "type: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0".to_owned()
    } else if machine.userns_clone == Some(0) {
        "type: sudo sysctl -w kernel.unprivileged_userns_clone=1".to_owned()
    } else {
        WITH_SUDO.to_owned()
    }
}

fn namespaces(error: &io::Error, machine: &Machine) -> String {
    if error.raw_os_error() == Some(libc::ENOSPC) {
        let limits =
            ["pid", "mnt", "net", "uts", "ipc"].map(|kind| format!("user.max_{kind}_namespaces=15000"));
        format!("type: sudo sysctl -w {}", limits.join(" "))
    } else if !machine.is_root && machine.apparmor_restricts == Some(1) {
        "type: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0".to_owned()
    } else {
        in_container_or(machine, WITH_SUDO).to_owned()
    }
}

fn device(error: &io::Error, machine: &Machine, path: &str, module: &str) -> String {
    match error.raw_os_error() {
        // EPERM comes from a container's device rules, EACCES from the file's mode.
        Some(libc::EPERM) if machine.is_container => PRIVILEGED_CONTAINER.to_owned(),
        Some(libc::EACCES | libc::EPERM) => format!("type: sudo chmod 0666 {path}"),
        _ if machine.is_container => {
            format!("start the container with: docker run --privileged --device {path}")
        }
        _ => format!("type: sudo modprobe {module}"),
    }
}

/// The kernel must let a process trace its own children, and filter their system calls.
fn clocks(machine: &Machine) -> &'static str {
    match machine.ptrace_scope {
        Some(3) => {
            "remove kernel.yama.ptrace_scope=3 from /etc/sysctl.conf and /etc/sysctl.d, and restart the machine"
        }
        Some(2) if !machine.is_root => "type: sudo sysctl -w kernel.yama.ptrace_scope=1",
        _ if cfg!(not(target_arch = "x86_64")) => "run it on an x86-64 CPU",
        _ => in_container_or(machine, FILTERS),
    }
}

fn in_container_or(machine: &Machine, otherwise: &'static str) -> &'static str {
    if machine.is_container { PRIVILEGED_CONTAINER } else { otherwise }
}

#[cfg(test)]
mod tests {
    use super::{Feature, Machine, io, remedy};

    fn check(part: Feature, errno: i32, machine: &Machine, expected: &str) {
        assert_eq!(remedy(part, &io::Error::from_raw_os_error(errno), machine), expected);
    }

    #[test]
    fn each_refusal_of_user_namespaces_has_its_own_remedy() {
        let plain = Machine::default();
        check(Feature::Users, libc::EPERM, &plain, "run it with: sudo");
        check(Feature::Users, libc::ENOSPC, &plain, "type: sudo sysctl -w user.max_user_namespaces=15000");
        let ubuntu = Machine { apparmor_restricts: Some(1), ..plain.clone() };
        let sysctl = "type: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0";
        check(Feature::Users, libc::EPERM, &ubuntu, sysctl);
        let debian = Machine { userns_clone: Some(0), ..plain.clone() };
        check(
            Feature::Users,
            libc::EPERM,
            &debian,
            "type: sudo sysctl -w kernel.unprivileged_userns_clone=1",
        );
        let docker = Machine { is_container: true, is_root: true, ..plain };
        check(Feature::Users, libc::EPERM, &docker, "start the container with: docker run --privileged");
    }

    #[test]
    fn a_machine_that_lets_nobody_trace_has_no_clocks() {
        let strict = |scope| Machine { ptrace_scope: Some(scope), ..Machine::default() };
        check(Feature::Clocks, libc::EPERM, &strict(2), "type: sudo sysctl -w kernel.yama.ptrace_scope=1");
        let docker = Machine { is_container: true, ..strict(1) };
        check(Feature::Clocks, libc::EPERM, &docker, "start the container with: docker run --privileged");
    }

    #[test]
    fn a_device_needs_another_mode_or_its_module() {
        let plain = Machine::default();
        check(Feature::Tun, libc::EACCES, &plain, "type: sudo chmod 0666 /dev/net/tun");
        check(Feature::Tun, libc::ENOENT, &plain, "type: sudo modprobe tun");
        check(Feature::Disks, libc::EACCES, &plain, "type: sudo chmod 0666 /dev/fuse");
    }
}
