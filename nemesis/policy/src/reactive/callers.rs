//! The nemesis `kill-callers`: a node dies when another node has executed its request, and before it can take its next step.

use std::time::Duration;

use super::script::Script;
use crate::fault::Fault;
use crate::target::Target;
use crate::trigger::{COMMIT, Event, Trigger};

/// The longest wait for the replies.
const REPLY_TIMEOUT: Duration = Duration::from_secs(2);

/// The kill comes at one of so many commits, or of so many replies of any kind. A job takes a few of the former, and polling adds many
/// of the latter.
const COMMITS_MAX: u32 = 4;
const REPLIES_MAX: u32 = 12;

/// Where servers sync, one kill in N still comes at any reply, because some of them may keep their data in memory.
const ANY_REPLY_ONE_IN: u32 = 4;

/// The node restarts at once. Returns `None` if no node has got a reply.
pub(super) async fn kill_at_reply(script: &Script) -> Option<()> {
    let any = Trigger::next(Event::Reply);
    let has_commits = 0 < script.observed().commits;
    let trigger = if has_commits && !script.one_in(ANY_REPLY_ONE_IN) {
        Trigger { count: script.number(1..=COMMITS_MAX), detail: COMMIT.to_owned(), ..any }
    } else {
        Trigger { count: script.number(1..=REPLIES_MAX), ..any }
    };
    script.event(trigger, REPLY_TIMEOUT).await?;
    script.begin(Fault::Kill, Target::ThatNode).await.map(drop)
}
