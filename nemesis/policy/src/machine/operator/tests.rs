use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use super::*;
use crate::Runbook;
use crate::runbook::{DescribedAction, MembershipClaims, Place};

const ALL_CHANGES: MembershipClaims = MembershipClaims { can_leave: true, can_move: true };

/// An operator, and nodes that complete their oldest task when they are told to.
struct Fixture {
    operator: Operator,
    situation: Situation,
    open: Vec<(TaskId, NodeId, Task)>,
    outcomes: Vec<(FaultId, Result<(), String>)>,
}

fn n(number: usize) -> NodeId {
    NodeId::replica(number)
}

fn change(joins: &[usize], leaves: &[usize]) -> Action {
    let nodes = |numbers: &[usize]| numbers.iter().copied().map(n).collect();
    Action::Change(Change { joins: nodes(joins), leaves: nodes(leaves) })
}

fn drain_on(number: usize) -> Action {
    Action::Run { node: n(number), name: "drain".parse().unwrap() }
}

impl Fixture {
    fn new(claims: MembershipClaims) -> Self {
        let runbook = Runbook {
            actions: vec![DescribedAction {
                name: "drain".parse().unwrap(),
                has_undo: true,
                place: Place::AnyMember,
            }],
            membership: Some(claims),
            ..Runbook::default()
        };
        let roster = Roster {
            replicas: vec![n(1), n(2), n(3)],
            reserve: vec![n(4), n(5)],
            services: Vec::new(),
            clients: "clients".parse().unwrap(),
            spares: 1,
            layout: Default::default(),
            runbook,
        };
        let all = BTreeSet::from_iter(roster.all_nodes());
        let situation = Situation { now: Duration::ZERO, ready: all.clone(), sound: all, is_durable: true };
        Self { operator: Operator::new(roster), situation, open: Vec::new(), outcomes: Vec::new() }
    }

    fn advance(&mut self) {
        for _ in 0..2 {
            self.situation.now += DRAIN_TIME;
            self.operator.advance(&self.situation);
        }
        self.outcomes.extend(self.operator.take_news().outcomes);
        for instruction in self.operator.take_instructions() {
            if let Instruction::Send(node, Order::Perform { id, task }) = instruction {
                self.open.push((id, node, task));
            }
        }
    }

    fn complete_one(&mut self) -> Option<String> {
        self.advance();
        if self.open.is_empty() {
            return None;
        }
        let (id, node, task) = self.open.remove(0);
        self.operator.note(TaskReport { id, task, event: TaskEvent::Succeeded });
        Some(format!("{node} {task}"))
    }

    fn complete_all(&mut self) -> String {
        Vec::from_iter(std::iter::from_fn(|| self.complete_one())).join(", ")
    }
}

#[test]
fn each_change_has_its_steps_and_is_undone_at_its_end() {
    for (action, steps, undoing) in [
        (change(&[4, 5], &[]), "n4 join, n5 join", "n4 leave, n5 leave"),
        (change(&[4], &[1]), "n4 join, n1 leave", "n1 join, n4 leave"),
        (Action::Rejoin { node: n(2), host: n(2) }, "n2 leave, n2 join", ""),
        (Action::Rejoin { node: n(2), host: n(4) }, "n2 leave, n4 join", "n4 leave, n2 join"),
        (drain_on(3), "n3 drain", "n3 drain.undo"),
    ] {
        let mut fixture = Fixture::new(ALL_CHANGES);
        fixture.operator.begin(FaultId(1), &action);
        assert_eq!(fixture.complete_all(), steps);
        assert_eq!(fixture.outcomes, [(FaultId(1), Ok(()))]);
        fixture.operator.end(FaultId(1), &action);
        assert_eq!(fixture.complete_all(), undoing);
        assert!(!fixture.operator.has_work());
    }
}

#[test]
fn a_change_whose_outcome_is_unknown_is_completed_before_it_is_undone() {
    let mut fixture = Fixture::new(ALL_CHANGES);
    let grow = change(&[4], &[]);
    fixture.operator.begin(FaultId(1), &grow);
    fixture.advance();
    let event = TaskEvent::Retries("timeout".to_owned());
    fixture.operator.note(TaskReport { id: TaskId(1), task: Task::Join, event });
    fixture.operator.end(FaultId(1), &grow);
    let unfinished = fixture.operator.unfinished().unwrap();
    assert_eq!((unfinished.failure.as_deref(), unfinished.blames_system), (Some("timeout"), false));
    assert_eq!(fixture.complete_all(), "n4 join, n4 leave");
}

#[test]
fn a_system_that_is_not_told_loses_a_disk_only_while_all_others_are_healthy() {
    let mut fixture = Fixture::new(MembershipClaims { can_leave: false, ..ALL_CHANGES });
    fixture.situation.sound.remove(&n(3));
    fixture.operator.begin(FaultId(1), &Action::Rejoin { node: n(1), host: n(1) });
    assert_eq!(fixture.complete_all(), "");
    fixture.situation.sound.insert(n(3));
    assert_eq!(fixture.complete_all(), "n1 leave, n1 join");
}

#[test]
fn an_action_is_undone_before_its_node_leaves() {
    let mut fixture = Fixture::new(ALL_CHANGES);
    fixture.operator.begin(FaultId(1), &drain_on(1));
    fixture.operator.begin(FaultId(2), &change(&[4], &[1]));
    assert_eq!(fixture.complete_all(), "n1 drain, n4 join, n1 drain.undo, n1 leave");
    fixture.operator.end(FaultId(1), &drain_on(1));
    assert_eq!(fixture.complete_all(), "");
}

#[test]
#[ignore = "long"]
fn overlapping_changes_go_one_at_a_time_and_end_with_the_first_members() {
    for seed in 0..300 {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut fixture = Fixture::new(ALL_CHANGES);
        let first = fixture.operator.members.clone();
        let mut active: Vec<(FaultId, Action)> = Vec::new();
        for id in (1..=12).map(FaultId) {
            let replica = rng.random_range(1..=3);
            let reserve = rng.random_range(4..=5);
            let action = match rng.random_range(0..4) {
                0 => change(&[reserve], &[]),
                1 => change(&[reserve], &[replica]),
                2 => Action::Rejoin { node: n(replica), host: n(replica) },
                _ => Action::Rejoin { node: n(replica), host: n(reserve) },
            };
            fixture.operator.begin(id, &action);
            active.push((id, action));
            for _ in 0..rng.random_range(0..4) {
                fixture.complete_one();
                let members = &fixture.operator.members;
                assert!(fixture.open.is_empty() && 2 <= members.len(), "seed {seed}");
                assert_eq!(BTreeSet::from_iter(members.values()).len(), members.len(), "seed {seed}");
            }
            for (id, action) in active.extract_if(.., |_| rng.random_ratio(1, 2)) {
                fixture.operator.end(id, &action);
            }
        }
        active.iter().for_each(|(id, action)| fixture.operator.end(*id, action));
        fixture.complete_all();
        assert_eq!(fixture.operator.members, first, "seed {seed}");
        let mut concluded = Vec::from_iter(fixture.outcomes.iter().map(|(id, _)| id.0));
        concluded.sort_unstable();
        assert_eq!(concluded, Vec::from_iter(1..=12), "seed {seed}");
    }
}
