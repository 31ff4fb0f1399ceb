//! The administrator's thread: asks for the wanted members until the group has them.

use std::collections::BTreeSet;
use std::io;

use crate::world::runtime_thread::RuntimeThread;
use contract::{Administration, Administrator};
use replication::NodeId;
use tokio::sync::watch::{self, Receiver, Sender};

/// A handle of the thread. Dropping it ends the thread.
#[derive(Debug)]
pub(super) struct AdminThread {
    goal: Sender<Option<BTreeSet<NodeId>>>,
    _thread: RuntimeThread,
}

impl AdminThread {
    /// Starts the thread. It asks for nothing yet.
    pub(super) fn start(Administration(open): Administration) -> io::Result<Self> {
        let (goal, wanted) = watch::channel(None);
        let work = async move || run_administrator(open(), wanted).await;
        Ok(Self { goal, _thread: RuntimeThread::start("admin", work)? })
    }

    /// Sets the wanted members.
    pub(super) fn request(&self, members: BTreeSet<NodeId>) {
        self.goal.send_replace(Some(members));
    }
}

/// Asks for the wanted members until the group has them or others are wanted. Dropping the handle ends it at once.
async fn run_administrator(
    mut admin: Box<dyn Administrator>,
    mut wanted: Receiver<Option<BTreeSet<NodeId>>>,
) {
    let mut closing = wanted.clone();
    let closed = async move { while closing.changed().await.is_ok() {} };
    let ask = async move {
        loop {
            let goal = wanted.borrow_and_update().clone();
            let reached = match &goal {
                Some(members) => admin.change_members(members).await,
                None => true,
            };
            if reached && wanted.changed().await.is_err() {
                return;
            }
        }
    };
    tokio::select! {
        () = closed => (),
        () = ask => (),
    }
}
