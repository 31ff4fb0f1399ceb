//! Rewrites the addresses in the `bind` and `connect` calls of programs.
//!
//! The relay writes the address into the memory of the program, and the kernel runs the call. So sockets keep all their settings. A
//! program that repeats a call with the same memory means the same host as before.
//!
//! A program that looks a name up opens `/etc/hosts`, and gets the file of the lab instead.

use std::cell::RefCell;
use std::fs::{self, File, OpenOptions};
use std::io;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::rc::Rc;

use calls::Call;
use calls::filter::{ARGUMENTS, NUMBER, and, argument, call, hold, load, only_if, pass, refuse};
use libc::sock_filter;
use nix::sys::socket::{SockaddrIn, bind, setsockopt, sockopt};

use super::address_block::AddressKind;
use super::proxy::Proxies;
use crate::lab::network::address::HostIndex;
use crate::lab::node::processes::parent_of;
use crate::lab::node::state::OWN_OPEN;
use crate::lab::sandbox::role::Role;

/// The file with the names of hosts, as a program names it.
const HOSTS: &[u8] = b"/etc/hosts\0";

/// The length of a `struct sockaddr_in`, without its padding.
const ADDRESS_BYTES: usize = 8;

/// Intercepts the calls that take an address. IPv6 is refused, as by a kernel without it, and nothing can bypass the filter.
pub(super) fn filter() -> Vec<sock_filter> {
    let no_ipv6 = argument(0, &[libc::AF_INET6.cast_unsigned()], refuse(libc::EAFNOSUPPORT));
    [
        vec![load(NUMBER)],
        only_if(&call(libc::SYS_connect), hold()),
        only_if(&call(libc::SYS_bind), hold()),
        only_if(&call(libc::SYS_io_uring_setup), refuse(libc::ENOSYS)),
        only_if(&call(libc::SYS_socket), no_ipv6),
        only_if(&call(libc::SYS_openat), if_read_only(2)),
        only_if(&OPEN, if_read_only(1)),
        pass(),
    ]
    .concat()
}

/// The legacy `open` call, which some architectures lack.
#[cfg(target_arch = "x86_64")]
const OPEN: [u32; 1] = [libc::SYS_open as u32];
#[cfg(not(target_arch = "x86_64"))]
const OPEN: [u32; 0] = [];

/// Intercepts a call that opens a file read-only. The argument with this index holds the flags.
fn if_read_only(index: u32) -> Vec<sock_filter> {
    let others = libc::O_ACCMODE | libc::O_CREAT | libc::O_DIRECTORY | libc::O_PATH | OWN_OPEN;
    let flags = [load(ARGUMENTS + 8 * index), and(others.cast_unsigned())].to_vec();
    [flags, only_if(&[0], hold()), pass()].concat()
}

/// Answers for the lab that is open, if one is.
#[derive(Debug, Default)]
pub(super) struct Redirector {
    proxies: RefCell<Option<Rc<Proxies>>>,
    /// The file with the names of its hosts.
    names: RefCell<Option<PathBuf>>,
}

/// What becomes of a call.
pub(super) enum Redirection {
    /// The kernel runs it, perhaps with another address.
    Pass,
    /// It opens this file.
    Opens(File),
}

/// The beginning of a `struct sockaddr_in` in the memory of a program.
struct Named {
    memory: File,
    pointer: u64,
    port: u16,
    address: Ipv4Addr,
}

impl Redirector {
    pub(super) fn serve(&self, proxies: Option<Rc<Proxies>>) {
        self.proxies.replace(proxies);
        self.names.replace(None);
    }

    pub(super) fn proxies(&self) -> Option<Rc<Proxies>> {
        self.proxies.borrow().clone()
    }

    pub(super) fn name_hosts(&self, names: PathBuf) {
        self.names.replace(Some(names));
    }

    pub(super) async fn to(&self, call: &Call) -> Result<Redirection, i32> {
        match i64::from(call.number) {
            libc::SYS_connect | libc::SYS_bind => self.redirect(call).await.map(|()| Redirection::Pass),
            libc::SYS_openat => Ok(self.open(call, call.args[1])),
            _ => Ok(self.open(call, call.args[0])),
        }
    }

    /// Substitutes the lab's hosts file when a program opens `/etc/hosts`.
    fn open(&self, call: &Call, pointer: u64) -> Redirection {
        let names = self.names.borrow();
        let is_asked = || {
            let mut path = [0; HOSTS.len()];
            let memory = File::open(format!("/proc/{}/mem", call.thread)).ok()?;
            let length = memory.read_at(&mut path, pointer).ok()?;
            (path[..length] == *HOSTS).then_some(())
        };
        let file = names.as_ref().and_then(|names| is_asked().and_then(|()| File::open(names).ok()));
        file.map_or(Redirection::Pass, Redirection::Opens)
    }

    /// Replaces the address in the call.
    async fn redirect(&self, call: &Call) -> Result<(), i32> {
        let Some(proxies) = self.proxies() else { return Ok(()) };
        let named = Named::read(call).map_err(|error| error.raw_os_error().unwrap_or(libc::EPERM))?;
        let Some(named) = named else { return Ok(()) };
        let host = host_of(call.thread, &proxies).ok_or(libc::ENETDOWN)?;
        let area = &proxies.plan.area;
        let address = match (i64::from(call.number), area.meaning(named.address)) {
            (_, AddressKind::Oneself) => area.host(host),
            (libc::SYS_bind, _) => return Ok(()),
            (_, AddressKind::Host(to)) if to == host => return Ok(()),
            (_, AddressKind::Host(to) | AddressKind::Link(_, to)) => {
                let address = proxies.address_for(host, to, named.port).await?;
                // Some programs tell others the address that their socket has. Without this they find 127.0.0.1.
                let _ = call.descriptor(0).and_then(|socket| bind_to(&socket, area.host(host)));
                address
            }
            (_, AddressKind::Elsewhere) => return Err(libc::ENETUNREACH),
        };
        named.write(address).map_err(|error| error.raw_os_error().unwrap_or(libc::EPERM))
    }
}

impl Named {
    /// `None` if the call names no IPv4 address.
    fn read(call: &Call) -> io::Result<Option<Self>> {
        let [_, pointer, length, ..] = call.args;
        if length < ADDRESS_BYTES as u64 {
            return Ok(None);
        }
        let memory = OpenOptions::new().read(true).write(true).open(format!("/proc/{}/mem", call.thread))?;
        let mut bytes = [0; ADDRESS_BYTES];
        memory.read_exact_at(&mut bytes, pointer)?;
        let [family @ .., high, low, a, b, c, d] = bytes;
        let is_ipv4 = i32::from(u16::from_ne_bytes(family)) == libc::AF_INET;
        let port = u16::from_be_bytes([high, low]);
        let address = Ipv4Addr::new(a, b, c, d);
        Ok(is_ipv4.then_some(Self { memory, pointer, port, address }))
    }

    fn write(&self, address: Ipv4Addr) -> io::Result<()> {
        self.memory.write_all_at(&address.octets(), self.pointer + 4)
    }
}

/// Gives a socket this address, unless it has one.
fn bind_to(socket: &OwnedFd, address: Ipv4Addr) -> io::Result<()> {
    // With this option the kernel chooses the port only when the socket is connected. Without it, binding still works.
    let _ = setsockopt(socket, sockopt::IpBindAddressNoPort, &true);
    Ok(bind(socket.as_raw_fd(), &SockaddrIn::from(SocketAddrV4::new(address, 0)))?)
}

/// The host of a thread: that of the supervisor above it, or that of the clients if the engine comes first.
fn host_of(thread: i32, proxies: &Proxies) -> Option<HostIndex> {
    let hosts = &proxies.plan.hosts;
    let mut process = thread.cast_unsigned();
    loop {
        if process == std::process::id() || is_in_engine(process) {
            return hosts.len().checked_sub(1).map(HostIndex);
        }
        let words = fs::read(format!("/proc/{process}/cmdline")).ok()?;
        let mut words = words.split(|byte| *byte == 0).skip(1);
        if words.next() == Some(Role::Supervisor.name().as_bytes()) {
            let name = words.next()?;
            return hosts.iter().position(|host| host.as_str().as_bytes() == name).map(HostIndex);
        }
        process = parent_of(format!("/proc/{process}").as_ref())?;
        if process <= 1 {
            return None;
        }
    }
}

fn is_in_engine(thread: u32) -> bool {
    fs::exists(format!("/proc/self/task/{thread}")).unwrap_or(false)
}
