//! The rules for the next view, as a pure function.
//!
//! | primary | backup | acknowledged | next view                                    |
//! |---------|--------|--------------|----------------------------------------------|
//! | alive   | alive  | either       | none: nothing to change                      |
//! | alive   | none   | no           | none: one change at a time                   |
//! | alive   | none   | yes          | an idle server, if there is one, as backup   |
//! | alive   | dead   | yes          | the same, an idle server in the place        |
//! | alive   | dead   | no           | the same without a backup                    |
//! | dead    | alive  | yes          | the backup, an idle server in its place      |
//! | dead    | else   |              | none: no server is known to have the data    |
//!
//! **Why these rules are safe.** Only a server with the complete state may become primary. The acknowledgement of a view says that its
//! backup has the complete state, so a change of primary waits for it. A change that keeps the primary lets no other server act, so it
//! would be safe at any time. It still waits for the acknowledgement, because a second change during the first one is useless, with one
//! exception: the backup dies while it is being synchronised. Then the primary would wait for the backup forever, and the view service for
//! the acknowledgement. The only way out is to drop the backup. That is safe: the primary stays, and has the complete state however far the
//! synchronisation got; no other server may act in either view; and if the primary had acknowledged the old view without this service
//! knowing, it has itself executed every operation that was answered in that view. Its late acknowledgement names another number and has no
//! effect. The empty place is filled by the next change, after the primary has acknowledged this view.

use std::collections::BTreeSet;

use crate::pb::event::Acknowledgement;
use crate::pb::view::{Member, View};

/// The view that should follow `view`, if any.
pub(crate) fn successor(
    view: &View,
    acknowledgement: Acknowledgement,
    alive: &BTreeSet<Member>,
) -> Option<View> {
    use Acknowledgement::{Given, Pending};
    let is_running = |member: Member| alive.contains(&member);
    let View { primary, backup, .. } = *view;
    let (primary, backup) = match (is_running(primary), backup, acknowledgement) {
        (true, Some(backup), _) if is_running(backup) => return None,
        (true, Some(backup), Given) => (primary, substitute(view, Some(backup), alive)),
        (true, Some(_), Pending) => (primary, None),
        (true, None, Given) => (primary, Some(substitute(view, None, alive)?)),
        (true, None, Pending) => return None,
        (false, Some(backup), Given) if is_running(backup) => {
            (backup, substitute(view, Some(primary), alive))
        }
        (false, _, _) => return None,
    };
    Some(View { number: view.number.next(), primary, backup })
}

/// An idle server that is alive: the restarted incarnation of `leaving` if there is one, otherwise the first.
fn substitute(view: &View, leaving: Option<Member>, alive: &BTreeSet<Member>) -> Option<Member> {
    let idle = || alive.iter().copied().filter(|&member| view.members().all(|other| other != member));
    leaving.and_then(|leaving| restarted(leaving, alive)).or_else(|| idle().next())
}

/// A later incarnation of the same node.
pub(super) fn restarted(former: Member, alive: &BTreeSet<Member>) -> Option<Member> {
    alive.iter().copied().find(|&member| member.node == former.node && member != former)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use replication::node_id::NodeId;
    use replication::replica::Incarnation;

    use super::{Acknowledgement, Member, View, successor};
    use crate::pb::view::ViewNumber;

    fn member(node: usize) -> Member {
        Member { node: NodeId::replica(node), incarnation: Incarnation(1) }
    }

    fn check(
        view: (usize, Option<usize>),
        acknowledgement: Acknowledgement,
        alive: &[usize],
        expected: &str,
    ) {
        let view = View { number: ViewNumber(4), primary: member(view.0), backup: view.1.map(member) };
        let alive: BTreeSet<Member> = alive.iter().map(|&node| member(node)).collect();
        let next = successor(&view, acknowledgement, &alive);
        let shown = next.map_or("none".to_owned(), |next| next.to_string());
        assert_eq!(shown, expected, "after {view} with {alive:?} alive, {acknowledgement:?}");
    }

    #[test]
    fn the_table_of_the_rules_holds() {
        use Acknowledgement::{Given, Pending};
        let view = (1, Some(2));
        check(view, Given, &[1, 2, 3], "none");
        check(view, Pending, &[1, 2, 3], "none");
        check((1, None), Pending, &[1, 3], "none");
        check((1, None), Given, &[1], "none");
        check((1, None), Given, &[1, 3], "5(n1, n3)");
        check(view, Given, &[1, 3], "5(n1, n3)");
        check(view, Given, &[1], "5(n1, -)");
        check(view, Pending, &[1, 3], "5(n1, -)");
        check(view, Given, &[2, 3], "5(n2, n3)");
        check(view, Given, &[2], "5(n2, -)");
        check(view, Pending, &[2, 3], "none");
        check(view, Given, &[3], "none");
        check((1, None), Given, &[3], "none");
    }

    #[test]
    fn a_restarted_server_gets_its_place_back_before_others() {
        let view = View { number: ViewNumber(4), primary: member(1), backup: Some(member(3)) };
        let again = Member { incarnation: Incarnation(2), ..member(3) };
        let alive = BTreeSet::from([member(1), member(2), again]);
        let next = successor(&view, Acknowledgement::Given, &alive).unwrap();
        assert_eq!(next.backup, Some(again));
    }
}
