//! Flaws that can be injected into a system. Each system declares its own bugs in one table, with [`flaws!`].
//!
//! They come from published papers, courses and programs. A test injects one and checks that it is found.

use std::fmt;

/// The system has no flaw of this name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnknownFlaw(pub(crate) String);

impl fmt::Display for UnknownFlaw {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "this system has no flaw named {:?}", self.0)
    }
}

impl std::error::Error for UnknownFlaw {}

/// Declares the enum `Flaw` of a system from the table of its flaws.
macro_rules! flaws {
    ($(#[$meta:meta])* pub enum Flaw {
        $($flaw:ident = $name:literal { summary: $summary:literal, source: $source:literal, anomaly: $anomaly:literal })*
    }) => {
        $(#[$meta])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Flaw {
            $(#[doc = concat!("`", $name, "`: ", $summary, ".")] $flaw,)*
        }

        impl Flaw {
            /// All flaws, in the order of the table.
            pub const ALL: [Self; [$($name),*].len()] = [$(Self::$flaw),*];

            pub const fn description(self) -> &'static replication::flaw::Description {
                match self {
                    $(Self::$flaw => &replication::flaw::Description {
                        name: $name,
                        summary: $summary,
                        source: $source,
                        anomaly: $anomaly,
                    },)*
                }
            }
        }

        impl std::str::FromStr for Flaw {
            type Err = $crate::flaw::UnknownFlaw;

            fn from_str(name: &str) -> Result<Self, Self::Err> {
                let found = Self::ALL.into_iter().find(|flaw| flaw.description().name == name);
                found.ok_or_else(|| $crate::flaw::UnknownFlaw(name.to_owned()))
            }
        }

        impl std::fmt::Display for Flaw {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.pad(self.description().name)
            }
        }
    };
}

pub(crate) use flaws;

#[cfg(test)]
mod tests {
    use crate::{paxos, pb, rsm, vr};

    #[test]
    fn a_flaw_is_found_only_by_its_own_name() {
        assert_eq!(paxos::Flaw::ALL.map(|flaw| flaw.to_string().parse()), paxos::Flaw::ALL.map(Ok));
        assert_eq!(pb::Flaw::ALL.map(|flaw| flaw.to_string().parse()), pb::Flaw::ALL.map(Ok));
        assert_eq!(rsm::Flaw::ALL.map(|flaw| flaw.to_string().parse()), rsm::Flaw::ALL.map(Ok));
        assert_eq!(vr::Flaw::ALL.map(|flaw| flaw.to_string().parse()), vr::Flaw::ALL.map(Ok));
        assert!("px-none".parse::<paxos::Flaw>().is_err());
    }
}
