//! Both sides of a state transfer: what a replica fetches, and what others fetch from it.

use replication::node_id::NodeId;
use replication::replica::Outbox;
use replication::service::Service;
use replication::time::Time;

use crate::slot::Slot;
use crate::state_transfer::{Outgoing, Pace, Wanted};
use crate::vr::fetch::{Fetch, Fetched};
use crate::vr::message::Message;
use crate::vr::store::Store;
use crate::vr::{Base, Config, Excerpt, Node, View};

/// A request is repeated after this many heartbeats, at first.
const ASK_AGAIN_AFTER_BEATS: u32 = 4;

/// The transfers of one replica.
#[derive(Debug, Clone, Default)]
pub(super) struct CatchUp<S: Service> {
    /// What it is fetching, or what an interrupted fetch has brought.
    fetch: Option<Fetch<S>>,
    /// The snapshots that other replicas are fetching.
    outgoing: Outgoing<Base>,
}

impl<S: Service> CatchUp<S> {
    /// Prepares to fetch the entries after `after` in the log of `view` from `source`. Continues an interrupted fetch if that helps. Otherwise,
    /// a fetch that takes longer than a view lasts would never end. Returns the last slot that it has.
    pub(super) fn begin(
        &mut self,
        source: NodeId,
        view: View,
        after: Slot,
        store: &Store<S>,
        config: &Config,
    ) -> Slot {
        let begun = self.fetch.take().map(|fetch| fetch.redirected_to(source, view));
        let begun = begun.filter(|fetch| fetch.continues(store.commit()) && after <= fetch.reached());
        self.fetch.insert(begun.unwrap_or_else(|| Fetch::new(source, view, after, pace(config)))).reached()
    }

    /// Asks for the next part.
    pub(super) fn ask(&mut self, now: Time, out: &mut Outbox<Node<S>>) {
        if let Some(fetch) = &mut self.fetch {
            fetch.ask(now, out);
        }
    }

    pub(super) const fn fetch(&mut self) -> Option<&mut Fetch<S>> {
        self.fetch.as_mut()
    }

    /// Ends the fetch if it has reached `op`.
    pub(super) fn finish_at(&mut self, op: Slot) -> Option<Fetched<S>> {
        self.fetch.take_if(|fetch| op <= fetch.reached()).map(Fetch::finish)
    }

    /// Drops what it has fetched.
    pub(super) fn give_up(&mut self) {
        self.fetch = None;
    }

    /// The answer to a replica that lacks what follows `after` in the log of `view`; `None` if too many snapshots are being fetched.
    pub(super) fn answer(
        &mut self,
        now: Time,
        view: View,
        after: Slot,
        wanted: Wanted,
        store: &Store<S>,
        config: &Config,
    ) -> Option<Message<S::Op>> {
        let op = store.log().op();
        let commit = store.commit();
        if let Some(entries) = store.log().after(after, wanted.bytes_within(config.entries_bytes_max)) {
            return Some(Message::NewState(Excerpt { view, after: after.min(op), entries, op, commit }));
        }
        let helps = |base: Base| after < base.op;
        let newest = || (store.checkpoint().base, store.checkpoint().whole.clone());
        let (base, piece) = self.outgoing.piece(now, wanted, config.piece_bytes_max, helps, newest)?;
        Some(Message::NewSnapshot { view, base, piece })
    }

    /// The last slot of the oldest snapshot that is being fetched. Its receiver needs the entries after it.
    pub(super) fn needed(&self) -> Option<Slot> {
        self.outgoing.positions().map(|base| base.op).min()
    }

    pub(super) fn tick(&mut self, now: Time) {
        self.outgoing.drop_unasked(now);
    }
}

fn pace(config: &Config) -> Pace {
    let bytes = config.entries_bytes_max.max(config.piece_bytes_max);
    let wait = config.beat_interval * ASK_AGAIN_AFTER_BEATS;
    let wait_max = config.suspect_after() * 4;
    Pace { wait, wait_max, bytes, bytes_max: bytes }
}
