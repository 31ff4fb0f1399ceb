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

/// Stands for the function in the place of a stall, if the program has no symbols.
pub const UNNAMED_FUNCTION: &str = "a function without a name";

const FILE_BYTES_MAX: usize = 24;
const FUNCTION_BYTES_MAX: usize = 64;

/// What compilers append to the name of a specialised copy of a function, besides numbers.
const CLONE_SUFFIXES: [&str; 5] = ["isra", "part", "constprop", "cold", "llvm"];

pub(super) const SPEC: Spec = Spec {
    targets: &[Target::One, Target::Primaries, Target::Backups],
    named_max: 1,
    drawn: &[&[Target::One], &[Target::Primaries]],
    ..Spec::UNBOUND
};

/// A place in a program or a library, written as `etcd+0x9a3f21` or `server@append`. It is stored inline, so that faults stay `Copy`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct Site {
    /// ASCII letters, digits, `.`, `-` and `_`, padded with zeros.
    file: [u8; FILE_BYTES_MAX],
    pub location: Location,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Location {
    /// The instruction at this address, for which the file was linked.
    Address(u64),
    /// An instruction of this function that the fault's seed chooses. Unlike an address, a function survives a rebuild.
    Function(FunctionName),
}

/// The name of a function without its parameters, with `.` between its parts. Of a long name, only the end is kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FunctionName([u8; FUNCTION_BYTES_MAX]);

/// A string that is not a [`Site`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "{0:?} is not the name of a file with an address or a function, such as etcd+0x9a3f21 or server@append"
)]
pub struct InvalidSite(String);

/// A stall that has begun.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StalledThread {
    /// How long ago it began.
    pub age: Duration,
    pub site: Site,
    /// Its function and its line, as far as the program tells.
    pub place: String,
    /// `None` if the program has no symbols.
    pub function: Option<FunctionName>,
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

impl FunctionName {
    /// `None` if the `demangled` name has no letter or digit.
    pub fn of(demangled: &str) -> Option<Self> {
        let name = demangled.replace("(anonymous namespace)", "").replace(".(", ".");
        let words = name.split('(').next()?.split(|char: char| !char.is_ascii_alphanumeric() && char != '_');
        let parts = Vec::from_iter(words.filter(|word| !word.is_empty()));
        let is_suffix =
            |part: &&str| CLONE_SUFFIXES.contains(part) || part.bytes().all(|byte| byte.is_ascii_digit());
        let joined = parts.get(..=parts.iter().rposition(|part| !is_suffix(part)).unwrap_or(0))?.join(".");
        let end = joined[joined.len().saturating_sub(FUNCTION_BYTES_MAX)..].trim_start_matches('.');
        let mut bytes = [0; FUNCTION_BYTES_MAX];
        bytes[..end.len()].copy_from_slice(end.as_bytes());
        (!end.is_empty()).then_some(Self(bytes))
    }

    pub fn as_str(&self) -> &str {
        str::from_utf8(&self.0).expect("it is ASCII").trim_end_matches('\0')
    }
}

impl FromStr for Site {
    type Err = InvalidSite;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let invalid = || InvalidSite(text.to_owned());
        let (name, location) = match (text.split_once('@'), text.split_once("+0x")) {
            (Some((name, function)), _) => (name, FunctionName::of(function).map(Location::Function)),
            (None, Some((name, address))) => {
                (name, u64::from_str_radix(address, 16).ok().map(Location::Address))
            }
            (None, None) => return Err(invalid()),
        };
        let is_plain = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(&byte));
        if !is_plain || !(1..=FILE_BYTES_MAX).contains(&name.len()) {
            return Err(invalid());
        }
        let mut file = [0; FILE_BYTES_MAX];
        file[..name.len()].copy_from_slice(name.as_bytes());
        Ok(Self { file, location: location.ok_or_else(invalid)? })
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
        match self.location {
            Location::Address(address) => write!(f, "{}+{address:#x}", self.file()),
            Location::Function(function) => write!(f, "{}@{}", self.file(), function.as_str()),
        }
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
        for wrong in
            ["stall.etcd", "stall.+0x1", "stall.etcd+0x", "stall.a b+0x1", "stall.etcd+12", "stall.etcd@"]
        {
            assert!(wrong.parse::<Fault>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_function_has_one_name_however_it_was_compiled() {
        for (demangled, name) in [
            ("append.isra.0", "append"),
            ("kv::part::cold_start", "kv.part.cold_start"),
            ("main.(*Store).add", "main.Store.add"),
            ("kv::(anonymous namespace)::add(int, char const*) [clone .cold]", "kv.add"),
            ("<kv::Log as kv::Store>::add", "kv.Log.as.kv.Store.add"),
        ] {
            let fault: Fault = format!("stall.kv@{demangled}").parse().unwrap();
            assert_eq!(fault.to_string(), format!("stall.kv@{name}"));
            assert_eq!(fault.to_string().parse::<Fault>().unwrap(), fault);
        }
    }
}
