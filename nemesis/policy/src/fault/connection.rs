//! Connection faults: single TCP connections break or are held, while both hosts run and new connections work.
//!
//! A connection breaks when the target sends on it. For a server, that is after it has executed a request, so the caller cannot tell
//! whether it may send the request again.

use std::collections::BTreeSet;

use rand::RngExt;
use serde::{Deserialize, Serialize};
use strum::{EnumMessage, IntoStaticStr, VariantArray};

use super::spec::Spec;
use crate::action::{Action, Plan};
use crate::disturbance::{Breakage, Disturbance, Fate};
use crate::link::Link;
use crate::target::{Choice, ChoiceContext, Pool, Target};

/// The limits of [`Breakage::every`] and [`Breakage::count`].
const EVERY_MAX: u8 = 5;
const COUNT_MAX: u8 = 4;

/// How a connection breaks.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    VariantArray,
    IntoStaticStr,
    EnumMessage,
    Serialize,
    Deserialize,
)]
#[strum(serialize_all = "kebab-case")]
#[serde(rename_all = "kebab-case")]
pub enum ConnectionFault {
    /// A connection is reset after a request has arrived, and before its reply.
    Reset,
    /// A connection is reset after half of a reply.
    PartialReply,
    /// A connection goes silent instead of a reply, and never carries data again.
    Silence,
    /// What is sent on a connection arrives only when the fault is over, while other connections work.
    #[strum(serialize = "hold-connection")]
    Hold,
}

impl ConnectionFault {
    pub(super) const fn spec(self) -> Spec {
        let targets = &[Target::All, Target::One, Target::Primaries, Target::Backups, Target::Services];
        let drawn: &[&[Target]] = match self {
            Self::Reset | Self::PartialReply | Self::Silence => {
                &[&[Target::All, Target::One, Target::Primaries]]
            }
            // It is a step of `churn`.
            Self::Hold => &[],
        };
        Spec { targets, drawn, ..Spec::UNBOUND }
    }

    /// How many of the `sent` bytes arrive before the connection breaks.
    pub const fn bytes_delivered(self, sent: usize) -> usize {
        match self {
            Self::PartialReply => sent / 2,
            Self::Reset | Self::Silence | Self::Hold => 0,
        }
    }

    pub(super) fn plan(self, target: &Target, now: &mut ChoiceContext<'_>) -> Result<Plan, String> {
        let Choice { nodes, words } = target.choose(Pool::Members, now)?;
        // A test suite is no client: it would fail at any reset.
        let mut peers = now.members();
        if self != Self::Hold {
            peers.push(now.roster.clients);
        }
        let all_links = nodes.iter().flat_map(|&from| peers.iter().map(move |&to| Link { from, to }));
        let links = all_links.filter(|link| link.from != link.to).collect();
        let fate = Fate::Broken(Breakage {
            how: self,
            every: now.rng.random_range(2..=EVERY_MAX),
            count: now.rng.random_range(1..=COUNT_MAX),
        });
        let peer = if self == Self::Hold { "member" } else { "host" };
        Ok(Plan {
            action: Action::Disturb(Disturbance { links, kinds: BTreeSet::new(), fate }),
            nodes: nodes.into_iter().collect(),
            words: format!("{words}: of the messages to each other {peer}, {fate}"),
            impact: None,
        })
    }
}
