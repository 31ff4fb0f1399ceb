//! Groups whose members change.
//!
//! In a group with n1, n1 is primary of the first view, because the members become primary in the order of their names.

use replication::group::{Epoch, Members, Refusal, Request as Numbered, Response};
use replication::service::RequestNumber;
use replication::service::kv::Answer;
use replication::{ClientId, Effect, NodeId};
use systems::Slot;
use systems::vr::{Batching, Config, Event, MEMBERS_MAX, Message, Operation, Reads, Record, Request, View};

use super::cluster::{append_all, config, with_reserve};
use super::{Node, Vr, is_answer, is_piece, is_prepare, is_prepare_ok, is_start_epoch};
use crate::kv::{append, get, put, tokens, value};
use crate::timeouts::{PATIENT, STUBBORN};
use crate::world::{Moment, World, ms, n};

/// Client ids of administrators start here. Each administrator requests one change, and its id contains the millisecond in which it does
/// so.
const ADMINS_FROM: u64 = 9_000_000;

impl World<Vr> {
    /// A new administrator asks `via` to give the group these `members` after `epoch`.
    pub(super) fn ask_for_members(&mut self, via: NodeId, epoch: Epoch, members: Members) -> ClientId {
        let admin = ClientId(ADMINS_FROM + self.now.as_nanos() / 1_000_000);
        self.ask_again_for_members(admin, via, epoch, members);
        admin
    }

    /// The same administrator repeats its request.
    fn ask_again_for_members(&mut self, admin: ClientId, via: NodeId, epoch: Epoch, members: Members) {
        let request = Numbered { number: RequestNumber(1), op: Operation::Members(members) };
        self.post(admin, via, Request { epoch, request });
    }

    fn epoch(&self) -> Epoch {
        self.newest().expect("a replica runs").epoch
    }

    fn members_now(&self) -> Members {
        self.newest().expect("a replica runs").members.clone()
    }

    /// The last answer to an administrator.
    fn last_answer(&self, admin: ClientId) -> Option<&Response<Answer>> {
        let mut letters = self.letters.iter().rev();
        letters.find(|(to, ..)| *to == admin).map(|(.., response)| response)
    }

    /// Why the last request of an administrator was refused.
    fn refusal(&self, admin: ClientId) -> Option<&Refusal> {
        let Response::Refused { refusal, .. } = self.last_answer(admin)? else { return None };
        Some(refusal)
    }

    /// Changes the group to these members, and waits until all of them have entered the epoch.
    fn change_to(&mut self, members: &[usize]) {
        let via = self.wait_for_primary();
        let epoch = self.epoch();
        self.ask_for_members(via, epoch, group_of(members));
        self.wait_begun(epoch.next(), members);
    }

    fn wait_begun(&mut self, epoch: Epoch, members: &[usize]) {
        self.wait("the new members have begun", |world| {
            let mut members = members.iter().filter_map(|&number| world.node(n(number)));
            members.all(|replica| replica.normal().is_some() && replica.view().epoch == epoch)
        });
    }
}

fn group_of(members: &[usize]) -> Members {
    Members::new(members.iter().copied().map(n))
}

/// `members` replicas, and `reserve` nodes that are not members yet.
fn group(members: usize, reserve: usize) -> Config {
    Config { batching: Batching::Off, ..with_reserve(config(members, None), reserve) }
}

/// Takes snapshots often, and sends everything in small pieces.
fn piecemeal(config: Config) -> Config {
    Config { checkpoint_ops: 3, piece_bytes_max: 64, entries_bytes_max: 100, ..config }
}

/// A group of `config`, and a client that has appended `count` tokens.
fn with_tokens(config: Config, count: usize) -> (World<Vr>, ClientId) {
    let (mut world, client) = World::gathered(config).with_client();
    append_all(&mut world, client, 0..count);
    (world, client)
}

/// Checks that these replicas have the tokens, that no other replica takes part, and that all invariants hold.
fn check_all_have(world: &mut World<Vr>, members: &[usize], count: usize) {
    world.settle();
    for &number in members {
        assert_eq!(world.value_at(n(number), "x").as_deref(), Some(&*tokens(count)), "n{number}");
    }
    assert_eq!(world.members_now(), group_of(members));
}

/// A group changes its members to `after` between the sixth and the seventh append, and continues to work.
fn check_continues(config: Config, after: &[usize]) {
    for config in [config.clone(), piecemeal(config)] {
        let (mut world, client) = with_tokens(config, 6);
        world.change_to(after);
        append_all(&mut world, client, 6..12);
        check_all_have(&mut world, after, 12);
    }
}

#[test]
fn a_group_grows() {
    check_continues(group(3, 2), &[1, 2, 3, 4, 5]);
    check_continues(group(1, 2), &[1, 2, 3]);
}

#[test]
fn a_group_shrinks() {
    check_continues(group(5, 0), &[1, 2, 3]);
    check_continues(group(5, 0), &[3, 4, 5]);
    check_continues(group(3, 0), &[2]);
}

#[test]
fn a_group_replaces_its_primary() {
    check_continues(group(3, 1), &[2, 3, 4]);
}

#[test]
fn a_group_replaces_all_members() {
    check_continues(group(3, 3), &[4, 5, 6]);
}

#[test]
fn a_member_that_never_returns_is_replaced() {
    let (mut world, client) = with_tokens(group(3, 1), 3);
    world.kill(n(3));
    world.change_to(&[1, 2, 4]);
    append_all(&mut world, client, 3..5);
    // n1 may fail now: n2 and n4 are two of three.
    world.kill(n(1));
    append_all(&mut world, client, 5..7);
    world.restart(n(1));
    check_all_have(&mut world, &[1, 2, 4], 7);
}

#[test]
fn a_repeated_change_takes_place_once_and_is_answered() {
    let mut world = World::gathered(group(3, 1));
    let members = group_of(&[1, 2, 4]);
    let first = Epoch::FIRST;
    let admin = world.ask_for_members(n(1), first, members.clone());
    world.ask_again_for_members(admin, n(1), first, members.clone());
    world.wait_begun(Epoch(1), &[1, 2, 4]);
    world.run(ms(200));
    let is_answer = |response: &Response<Answer>| match response {
        Response::Reconfigured { configuration, .. } => configuration.members == [1, 2, 4].map(n),
        _ => false,
    };
    assert!(world.last_answer(admin).is_some_and(is_answer), "{:?}", world.letters);
    // Its answer might have been lost: it asks again, at any replica.
    for via in [1, 3] {
        world.letters.clear();
        world.ask_again_for_members(admin, n(via), first, members.clone());
        world.run(ms(200));
        let told = world.refusal(admin);
        assert!(matches!(told, Some(Refusal::NewEpoch(now)) if now.epoch == Epoch(1)), "{told:?}");
    }
    assert_eq!(world.epoch(), Epoch(1));
    world.check();
}

#[test]
fn a_request_for_an_earlier_epoch_is_answered_with_the_current_members() {
    let mut world = World::gathered(group(3, 2));
    world.change_to(&[1, 2, 4]);
    let late = world.ask_for_members(n(1), Epoch::FIRST, group_of(&[1, 2, 5]));
    world.run(ms(500));
    assert!(matches!(world.refusal(late), Some(Refusal::NewEpoch(_))));
    assert_eq!(world.members_now(), group_of(&[1, 2, 4]));
}

#[test]
fn changes_are_made_one_at_a_time_and_only_with_known_nodes() {
    let mut world = World::gathered(group(3, 1));
    let unknown = world.ask_for_members(n(1), Epoch::FIRST, group_of(&[1, 9]));
    world.run(ms(10));
    assert_eq!(world.refusal(unknown), Some(&Refusal::NoSuchGroup));
    let early = world.ask_for_members(n(1), Epoch(1), group_of(&[1, 2]));
    world.run(ms(10));
    assert_eq!(world.refusal(early), Some(&Refusal::Redirect { leader: None }));
    // The first change is not committed before the second one arrives.
    world.lose(is_prepare);
    world.ask_for_members(n(1), Epoch::FIRST, group_of(&[1, 2, 4]));
    world.run(ms(10));
    let second = world.ask_for_members(n(1), Epoch::FIRST, group_of(&[1, 2]));
    world.run(ms(10));
    assert_eq!(world.refusal(second), Some(&Refusal::Busy));
    world.end_all_rules();
    world.wait_begun(Epoch(1), &[1, 2, 4]);
    world.check();
}

#[test]
fn the_number_of_members_is_limited() {
    let mut world = World::gathered(group(1, MEMBERS_MAX));
    let all = Members::new((1..=MEMBERS_MAX + 1).map(n));
    let admin = world.ask_for_members(n(1), Epoch::FIRST, all);
    world.run(ms(10));
    assert_eq!(world.refusal(admin), Some(&Refusal::NoSuchGroup));
}

#[test]
fn no_entry_follows_a_change_and_waiting_clients_are_answered_in_the_next_epoch() {
    let mut world = World::gathered(group(3, 1));
    let lost = world.lose(is_prepare);
    world.ask_for_members(n(1), Epoch::FIRST, group_of(&[1, 2, 4]));
    world.run(ms(10));
    let client = world.new_client_begins(append("x", "t0 "));
    world.run(ms(10));
    assert_eq!(world.op(n(1)), Slot(1));
    world.end(lost);
    world.wait_answered(&[client]);
    assert_eq!(world.epoch(), Epoch(1));
    check_all_have(&mut world, &[1, 2, 4], 1);
}

#[test]
fn an_answer_lost_before_a_change_is_repeated_after_it_and_nothing_is_executed_twice() {
    let mut world = World::gathered(group(3, 3));
    let lost = world.lose(is_answer);
    let client = world.new_client_begins(append("x", "t0 "));
    world.wait("it is carried out", |world| world.replica(n(1)).commit() == Slot(1));
    world.change_to(&[4, 5, 6]);
    world.end(lost);
    world.wait_answered(&[client]);
    check_all_have(&mut world, &[4, 5, 6], 1);
}

/// The old primary is isolated, and only its log has the change.
#[test]
fn a_change_known_only_to_an_isolated_primary_does_not_take_place() {
    let mut world = World::gathered(group(3, 2));
    let cut = world.isolate(n(1));
    world.ask_for_members(n(1), Epoch::FIRST, group_of(&[1, 4, 5]));
    world.wait_in(n(2), 1);
    let client = world.client_of(n(2), STUBBORN);
    append_all(&mut world, client, 0..1);
    world.end(cut);
    check_all_have(&mut world, &[1, 2, 3], 1);
    assert_eq!(world.epoch(), Epoch::FIRST);
}

/// Enough logs have the change, but only a later view commits it.
#[test]
fn a_change_in_enough_logs_takes_place_even_if_its_primary_is_gone() {
    let mut world = World::gathered(group(3, 2));
    world.lose(|packet| is_prepare_ok(packet) && packet.goes_to(n(1)));
    world.ask_for_members(n(1), Epoch::FIRST, group_of(&[2, 4, 5]));
    world.wait("it is in the backups' logs", |world| {
        [2, 3].into_iter().all(|number| world.op(n(number)) == Slot(1))
    });
    world.kill(n(1));
    world.wait_begun(Epoch(1), &[2, 4, 5]);
    let client = world.client(STUBBORN);
    append_all(&mut world, client, 0..1);
    check_all_have(&mut world, &[2, 4, 5], 1);
}

/// Replicas die at any effect of the step that ends the epoch. None continues without the others, and all return.
#[test]
#[ignore = "long"]
fn a_group_whose_replicas_all_die_during_a_change_recovers() {
    type KillPoint = fn(&Effect<Node>) -> bool;
    let dooms: [KillPoint; 4] = [
        |effect| matches!(effect, Effect::Persist(Record::Epoch(_))),
        |effect| matches!(effect, Effect::Observe(Event::EpochBegan { .. })),
        |effect| matches!(effect, Effect::Send { message: Message::StartEpoch { .. }, .. }),
        |effect| matches!(effect, Effect::Compact(_)),
    ];
    for kill_point in dooms {
        for moment in [Moment::BeforeEffect, Moment::AfterEffect] {
            for after in [&[1, 2, 4][..], &[4, 5, 6]] {
                die_in_the_middle(kill_point, moment, after);
            }
        }
    }
}

fn die_in_the_middle(kill_point: fn(&Effect<Node>) -> bool, moment: Moment, after: &[usize]) {
    let (mut world, client) = with_tokens(group(3, 3), 3);
    (1..=6).for_each(|number| world.kill_point(n(number), moment, kill_point));
    world.ask_for_members(n(1), Epoch::FIRST, group_of(after));
    world.wait("a replica died at this effect", |world| !world.crashed.is_empty());
    for number in 1..=6 {
        world.restart(n(number));
    }
    // Replicas that are still running die at this effect now, and are restarted.
    for _ in 0..50 {
        world.run(ms(100));
        for node in std::mem::take(&mut world.crashed) {
            if !world.running().contains(&node) {
                world.start(node);
            }
        }
    }
    append_all(&mut world, client, 3..5);
    let members: Vec<usize> = (1..=6).filter(|&number| world.members_now().contains(n(number))).collect();
    check_all_have(&mut world, &members, 5);
}

#[test]
fn late_messages_of_an_earlier_epoch_change_nothing() {
    let (mut world, client) = World::gathered(group(3, 2)).with_client();
    let late = world.hold(|packet| packet.goes(n(3), n(1)) || packet.goes(n(1), n(3)));
    append_all(&mut world, client, 0..3);
    world.end_keeping(late);
    world.change_to(&[1, 2, 4]);
    append_all(&mut world, client, 3..5);
    world.release(late);
    world.run(ms(1_000));
    assert_eq!(world.epoch(), Epoch(1));
    check_all_have(&mut world, &[1, 2, 4], 5);
}

/// It missed the change, and the primary of the old epoch is gone.
#[test]
fn a_member_that_was_isolated_during_two_changes_enters_the_last_epoch() {
    let (mut world, client) = with_tokens(piecemeal(group(3, 3)), 2);
    let cut = world.isolate(n(3));
    world.change_to(&[1, 2, 4]);
    append_all(&mut world, client, 2..8);
    let via = world.wait_for_primary();
    world.ask_for_members(via, Epoch(1), group_of(&[3, 4, 5]));
    world.wait_begun(Epoch(2), &[4, 5]);
    append_all(&mut world, client, 8..12);
    world.end(cut);
    check_all_have(&mut world, &[3, 4, 5], 12);
}

#[test]
fn a_replica_that_has_left_the_group_can_return() {
    let (mut world, client) = World::gathered(group(3, 1)).with_client();
    world.change_to(&[1, 2, 4]);
    append_all(&mut world, client, 0..3);
    world.change_to(&[2, 3, 4]);
    append_all(&mut world, client, 3..5);
    world.restart(n(1));
    world.change_to(&[1, 2, 3]);
    append_all(&mut world, client, 5..7);
    check_all_have(&mut world, &[1, 2, 3], 7);
}

/// The messages that enough new members have entered the epoch do not reach the old ones, until these ask again.
#[test]
fn leaving_members_inform_the_new_ones_until_enough_have_entered_the_epoch() {
    let (mut world, client) = with_tokens(group(3, 3), 3);
    let lost = world.lose(is_start_epoch);
    world.ask_for_members(n(1), Epoch::FIRST, group_of(&[4, 5, 6]));
    world.run(ms(3_000));
    world.kill(n(2));
    world.end(lost);
    world.wait_begun(Epoch(1), &[4, 5, 6]);
    let is_handed_over = |event: &Event| matches!(event, Event::HandedOver { .. });
    world.wait("n1 knows that it is no longer needed", |world| world.events_of(n(1)).any(is_handed_over));
    world.run(ms(100));
    let told = world.count(is_start_epoch);
    world.run(ms(2_000));
    assert!(world.counted(told) < 100, "the new members are informed for ever");
    append_all(&mut world, client, 3..5);
    check_all_have(&mut world, &[4, 5, 6], 5);
}

/// A new member that has fetched half of the state dies, or its source is isolated.
#[test]
fn an_interrupted_new_member_enters_the_epoch_when_it_has_everything() {
    let (mut world, client) = with_tokens(piecemeal(group(3, 2)), 9);
    let held = world.hold(move |packet| is_piece(packet) && packet.goes_to(n(4)));
    world.ask_for_members(n(1), Epoch::FIRST, group_of(&[4, 5]));
    world.wait_begun(Epoch(1), &[5]);
    world.run(ms(500));
    assert_eq!(world.replica(n(4)).view(), View::FIRST, "it does not enter an epoch without its state");
    world.kill(n(1));
    world.restart(n(4));
    world.end(held);
    world.wait_begun(Epoch(1), &[4, 5]);
    append_all(&mut world, client, 9..11);
    check_all_have(&mut world, &[4, 5], 11);
}

#[test]
fn a_client_that_knows_only_former_members_finds_the_group() {
    let (mut world, old) = with_tokens(group(3, 5), 1);
    world.change_to(&[4, 5, 6]);
    world.change_to(&[6, 7, 8]);
    append_all(&mut world, old, 1..2);
    assert_eq!(world.ask(old, get("x")), value(&tokens(2)));
    check_all_have(&mut world, &[6, 7, 8], 2);
}

/// A primary with a lease is isolated from its group while the members change.
#[test]
fn no_lease_outlives_its_epoch() {
    let leased = Config { reads: Reads::Leased(ms(400)), ..group(3, 2) };
    let mut world = World::gathered(leased);
    let reader = world.client_of(n(1), PATIENT);
    world.ask(reader, get("y"));
    // All logs have the change. From now on n1 hears no other replica, so it does not know that the change is committed.
    world.lose(|packet| packet.is_among_nodes() && packet.goes_to(n(1)));
    world.ask_for_members(n(1), Epoch::FIRST, group_of(&[2, 4, 5]));
    world.run(ms(10));
    let writer = world.begin_at(n(2), STUBBORN, put("y", "1"));
    let is_local = |event: &Event| matches!(event, Event::ReadLocally { .. });
    let mut alone = 0;
    while !world.is_idle(writer) {
        let before = world.log.len();
        world.begin_at(n(1), PATIENT, get("y"));
        world.run(ms(20));
        alone += world.log[before..].iter().filter(|logged| is_local(&logged.event)).count();
    }
    assert!(alone > 0, "no lease was used");
    world.begin_at(n(1), PATIENT, get("y"));
    world.run(ms(500));
    world.wait_begun(Epoch(1), &[2, 4, 5]);
    world.check();
}
