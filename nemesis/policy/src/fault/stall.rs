//! Stalls: one thread stands still between two instructions, while the other threads of its node go on.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use rand::RngExt;
use serde::{Deserialize, Serialize};

use super::spec::Spec;
use crate::action::{Action, Plan};
use crate::target::{Choice, ChoiceContext, Pool, Target};

/// What comes before a [`Site`] in the name of a fault.
pub const STALL_PREFIX: &str = "stall.";

const FILE_BYTES_MAX: usize = 24;

pub(super) const SPEC: Spec = Spec {
    targets: &[Target::One, Target::Primaries, Target::Backups],
    named_max: 1,
    drawn: &[&[Target::One], &[Target::Primaries]],
    ..Spec::UNBOUND
};

/// An instruction of a program or a library, written as `etcd+0x9a3f21`. It is stored inline, so that faults stay `Copy`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct Site {
    /// ASCII letters, digits, `.`, `-` and `_`, padded with zeros.
    file: [u8; FILE_BYTES_MAX],
    /// For which the file was linked.
    pub address: u64,
}

/// A string that is not a [`Site`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} is not the name of a file and an address, such as etcd+0x9a3f21")]
pub struct InvalidSite(String);

/// A stall that has begun.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StalledThread {
    /// How long ago it began.
    pub age: Duration,
    pub site: Site,
    /// Its function and its line, as far as the program tells.
    pub place: String,
}

pub(super) fn plan(site: Option<Site>, target: &Target, now: &mut ChoiceContext<'_>) -> Result<Plan, String> {
    let Choice { nodes, words } = target.choose(Pool::Replicas, now)?.one(now.rng);
    let node = nodes[0];
    let action = Action::Stall { node, site, seed: now.rng.random::<u32>().into() };
    Ok(Plan { action, nodes: [node].into(), words, impact: None })
}

impl Site {
    pub fn file(&self) -> &str {
        str::from_utf8(&self.file).expect("it is ASCII").trim_end_matches('\0')
    }
}

impl FromStr for Site {
    type Err = InvalidSite;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let invalid = || InvalidSite(text.to_owned());
        let (name, address) = text.split_once("+0x").ok_or_else(invalid)?;
        let is_plain = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(&byte));
        if !is_plain || !(1..=FILE_BYTES_MAX).contains(&name.len()) {
            return Err(invalid());
        }
        let mut file = [0; FILE_BYTES_MAX];
        file[..name.len()].copy_from_slice(name.as_bytes());
        Ok(Self { file, address: u64::from_str_radix(address, 16).map_err(|_| invalid())? })
    }
}

impl TryFrom<String> for Site {
    type Error = InvalidSite;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse()
    }
}

impl From<Site> for String {
    fn from(site: Site) -> Self {
        site.to_string()
    }
}

impl fmt::Display for Site {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}+{:#x}", self.file(), self.address)
    }
}

impl fmt::Debug for Site {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[cfg(test)]
mod tests {
    use crate::Fault;

    #[test]
    fn a_stall_at_a_site_is_read_back_from_its_name() {
        let name = "stall.libsqlite3.so.0+0x9a3f21";
        assert_eq!(name.parse::<Fault>().unwrap().to_string(), name);
        for wrong in ["stall.etcd", "stall.+0x1", "stall.etcd+0x", "stall.a b+0x1", "stall.etcd+12"] {
            assert!(wrong.parse::<Fault>().is_err(), "{wrong}");
        }
    }
}
