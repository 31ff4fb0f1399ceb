//! Tests for fixed bugs.

use systems::Slot;
use systems::vr::{Config, Event};

use super::cluster::{append_all, config};
use super::{is_beat, is_change, is_prepare, is_state};
use crate::kv::append;
use crate::timeouts::STUBBORN;
use crate::world::{World, ms, n};

/// Heartbeats that wait on a slow link can arrive after their sender has died.
#[test]
fn late_heartbeats_of_a_dead_primary_do_not_delay_the_view_change() {
    let mut world = World::gathered(config(3, None));
    let late: Vec<_> =
        (0..60).map(|_| world.hold_next(1, |packet| is_beat(packet) && packet.goes(n(1), n(2)))).collect();
    world.wait("all are held", |world| late.iter().all(|&rule| world.held(rule) == 1));
    assert!(world.is_in(n(1), 0), "n2 alone does not change the view");
    world.kill(n(1));
    for rule in late.into_iter().take(20) {
        world.release(rule);
        world.run(ms(100));
    }
    assert!(world.is_in(n(2), 1), "n2 believed that n1 lives\n{world:?}");
}

/// A primary's entries are held, but not its heartbeats, so no backup misses it.
#[test]
fn a_primary_whose_heartbeats_but_not_entries_arrive_is_replaced() {
    let (mut world, client) = World::gathered(config(3, None)).with_client();
    world.hold(|packet| is_prepare(packet) && packet.comes_from(n(1)));
    world.ask_within(ms(3_000), client, append("x", "a "));
    world.check();
}

/// A view may be shorter than a fetch. Committed entries that have arrived are not fetched again in the next view.
#[test]
fn an_interrupted_fetch_continues_where_it_was() {
    let mut world = World::gathered(Config { entries_bytes_max: 30, ..config(5, None) });
    let client = world.client(STUBBORN);
    let away = [1, 2, 3, 4].map(|other| world.cut(n(other), n(5)));
    append_all(&mut world, client, 0..60);
    world.kill(n(1));
    world.wait_in(n(2), 1);
    let come = world.count(|packet| is_state(packet) && packet.goes(n(2), n(5)));
    away.into_iter().for_each(|rule| world.end(rule));
    world.wait("some of it has come", |world| 10 <= world.counted(come));
    world.kill(n(2));
    world.wait_in(n(5), 2);
    let after = |event: &Event| match event {
        Event::Transferring { after, .. } => Some(*after),
        _ => None,
    };
    let begun: Vec<Slot> = world.events_of(n(5)).filter_map(after).collect();
    let first = begun[0];
    let last = begun[begun.len() - 1];
    assert!(first.plus(8) <= last, "it started again: {begun:?}");
    world.check();
}

/// Each copy of a reply would otherwise cause another request, and their number would double with every page.
#[test]
fn duplicated_replies_do_not_multiply_the_requests_of_a_fetch() {
    let replies = |duplicates: usize| {
        let mut world = World::gathered(Config { entries_bytes_max: 30, ..config(3, None) });
        let client = world.client(STUBBORN);
        let away = [1, 2].map(|other| world.cut(n(other), n(3)));
        append_all(&mut world, client, 0..12);
        world.kill(n(1));
        let sent = world.count(|packet| is_state(packet) && packet.goes(n(2), n(3)));
        world.double(duplicates, is_state);
        away.into_iter().for_each(|rule| world.end(rule));
        world.wait_in(n(3), 1);
        world.check();
        world.counted(sent)
    };
    let pages = replies(1);
    assert!(6 <= pages, "the fetch has only {pages} pages");
    assert_eq!(replies(1_000), pages);
}

/// Until a restarted primary's first heartbeat arrives, its backups answer the last one of the former incarnation. That says nothing about
/// the entries sent since. If it counted as a later heartbeat, each duplicate of an answer would cause more entries, and more answers.
#[test]
fn an_answer_to_a_former_incarnation_does_not_prove_that_entries_were_lost() {
    // Incarnations are random, so some of these restarts lower the numbers of the heartbeats.
    for earlier_restarts in 0..8 {
        let (mut world, client) = World::gathered(config(3, None)).with_client();
        world.lose(is_change);
        for _ in 0..earlier_restarts {
            world.restart(n(1));
            world.wait_in(n(1), 0);
        }
        world.run(ms(300));

        let heartbeats = world.lose(is_beat);
        world.restart(n(1));
        world.wait_in(n(1), 0);
        world.lose_next(1, |packet| is_prepare(packet) && packet.goes(n(1), n(3)));
        let sent = world.count(|packet| is_prepare(packet) && packet.goes(n(1), n(3)));
        append_all(&mut world, client, 0..2);
        world.run(ms(20));
        assert_eq!(world.counted(sent), 2, "after {earlier_restarts} earlier restarts");
        world.end(heartbeats);
        world.check();
    }
}
