//! Bugs of published servers (P1 to P17). Each test shows that this server does not have the bug; here are those that count or repeat. The
//! others are scripts (`testdata/pb/findings.txt`), as are V1 to V9, those of the view service. Several are also the schedule of a flaw in
//! `flaws`, which must succeed without the flaw.

use replication::service::RequestNumber;
use replication::service::kv::{Answer, Rule};
use replication::{ClientId, Conclusion, Effect, Incarnation, Input, Replica, Time};
use systems::pb::{
    Config, Event, Member, Message, Node, Refusal, Request, Response, Role, Stamp, SyncPiece, View,
    ViewNumber,
};
use systems::state_transfer::Whole;

use super::cluster::{config, formed, vs};
use super::view_service_driver::{boot, step};
use super::{Pb, is_busy, is_expired, is_moved, is_ping};
use crate::cluster::Cluster;
use crate::kv::{append, get, put, value};
use crate::timeouts::HASTY;
use crate::world::{Body, Endpoint, World, ms, n};

fn executed_by(world: &World<Pb>, node: usize) -> usize {
    world.events_of(n(node)).filter(|event| matches!(event, Event::Executed { .. })).count()
}

/// P2.
#[test]
fn operations_and_the_synchronisation_have_the_same_order_on_both_servers() {
    let mut world = World::<Pb>::formed(3, Config { sync_piece_bytes_max: 16, ..config(3, None) }, 1);
    let clients = world.clients(5);
    for i in 0..400 {
        if i == 50 {
            world.start(n(2));
        }
        if i == 200 {
            world.kill(n(1));
        }
        let client = clients[i % clients.len()];
        if world.is_idle(client) {
            world.invoke(client, append("a", &format!("t{i} ")));
        }
        world.run(ms(2));
    }
    world.wait_answered(&clients);
    world.new_client_does(get("a"));
    assert_eq!(world.shown_view(), "3(n2, -)");
    world.check();
}

/// P6.
#[test]
fn a_long_synchronisation_does_not_make_a_primary_seem_dead() {
    let mut world = formed(1);
    world.new_client_does(put("x", "1"));
    let held = world.start_backup_slowly();
    let pings = world.count(|packet| is_ping(packet) && packet.comes_from(n(1)));
    world.run(ms(10_000));
    assert!(world.counted(pings) >= 99);
    assert_eq!(world.shown_view(), "2(n1, n2)");
    world.end(held);
    world.wait_formed();
}

/// P8.
#[test]
fn an_operation_refused_by_the_backup_is_not_executed() {
    let mut world = formed(2);
    let client = world.client(HASTY);
    world.ask(client, put("x", "1"));
    world.cut(n(1), vs());
    world.wait_for_view("3(n2, -)");
    world.run(ms(150));
    let before = (executed_by(&world, 1), executed_by(&world, 2));
    // The answers to the client are lost, so that it stays with this server.
    world.lose(move |packet| packet.to == Endpoint::Client(client));
    world.invoke(client, put("x", "2"));
    world.run(ms(200));
    assert_eq!((executed_by(&world, 1), executed_by(&world, 2)), before);
    let known = world.node(n(1)).unwrap().view().unwrap();
    assert_eq!(known.number.0, 3, "the refusal showed n1 that it was replaced");
}

/// P11: an append waits at n1 for the confirmation of n2 when n2 becomes primary. n1 is idle afterwards; in the script of P11 it is backup.
#[test]
fn an_operation_that_waits_at_a_replaced_primary_is_answered_by_the_next_one() {
    let mut world = formed(3);
    let client = world.new_client_does(get("a"));
    let between = world.cut(n(1), n(2));
    let from_service = world.cut(n(1), vs());
    let call = world.invoke(client, append("a", "x "));
    world.run(ms(5));
    let moved = world.count(is_moved);
    world.wait("n2 is primary", |world| world.view().primary.node == n(2));
    world.run(ms(150));
    world.end(from_service);
    world.end(between);
    world.wait("the append is answered", |world| world.conclusion(call).is_some());
    world.run(ms(500));
    assert!(world.counted(moved) >= 1, "the old primary answers that the outcome is unknown");
    let is_idle = |event: &Event| matches!(event, Event::ViewInstalled { role: Role::Idle, .. });
    assert!(world.events_of(n(1)).any(is_idle));
    assert_eq!(world.ask(client, get("a")), value("x "));
    world.check();
}

/// P12.
#[test]
fn an_empty_key_is_refused_and_nothing_is_stored() {
    let (mut world, client) = formed(2).with_client();
    assert_eq!(world.ask(client, put("", "v")), Answer::Refused(Rule::EmptyKey));

    // If a client does not check this itself, the server refuses the request.
    let before = executed_by(&world, 1);
    let request = Request::Do { request: RequestNumber(9), op: put("", "v") };
    let refused = world.count(|packet| {
        matches!(&packet.body, Body::Response(Response::Done { answer: Answer::Refused(Rule::EmptyKey), .. }))
    });
    world.post(client, n(1), request);
    world.run(ms(10));
    assert_eq!((world.counted(refused), executed_by(&world, 1)), (1, before));
}

/// P13.
#[test]
fn the_client_table_is_bounded_and_the_same_on_both() {
    let mut world = World::<Pb>::formed(1, Config { clients_max: 8, ..config(3, None) }, 2);
    for i in 0..50 {
        world.new_client_does(append("a", &format!("t{i} ")));
    }
    assert!(Pb::agrees(&world), "{world:?}");
    let first = ClientId(1);
    let request = Request::Do { request: RequestNumber(1), op: append("a", "t0 ") };
    let expired = world.count(is_expired);
    world.post(first, n(1), request);
    world.run(ms(10));
    assert_eq!(world.counted(expired), 1, "it is no longer known whether it was executed");
    assert_eq!(world.call(first, append("a", "u ")), Conclusion::Unknown);
    assert!(Pb::agrees(&world), "{world:?}");
}

// Tests of limits and special cases related to the bugs.

/// A single server that receives `view` from the view service or from a peer.
fn server_told(view: View) -> (Node, Vec<Effect<Node>>) {
    let mut server = Node::recover(&config(3, None), boot(n(1), 7), Vec::new());
    let stamp = Stamp { service: Incarnation(1), at_ns: 1 };
    let message = Message::Newest { incarnation: Incarnation(7), view: Some(view), stamp };
    let mut effects = step(&mut server, Time::ZERO, Input::Start);
    effects.extend(step(&mut server, Time::ZERO, Input::Message { from: vs(), message }));
    (server, effects)
}

fn acknowledged(effects: &[Effect<Node>]) -> Vec<u64> {
    let pings = effects.iter().filter_map(|effect| match effect {
        Effect::Send { message: Message::Ping { acknowledged, .. }, .. } => Some(acknowledged.0),
        _ => None,
    });
    pings.collect()
}

#[test]
fn late_answers_of_two_incarnations_of_the_view_service_cause_one_ping_each() {
    let mut server = Node::recover(&config(3, None), boot(n(1), 7), Vec::new());
    let mut effects = Vec::new();
    for at_ns in 1..=10 {
        let stamp = Stamp { service: Incarnation(at_ns % 2), at_ns };
        let message = Message::Newest { incarnation: Incarnation(7), view: None, stamp };
        effects.extend(step(&mut server, Time::ZERO, Input::Message { from: vs(), message }));
    }
    assert_eq!(acknowledged(&effects).len(), 2);
}

#[test]
fn a_server_without_data_does_not_act_as_primary_even_if_a_view_names_it() {
    let me = Member { node: n(1), incarnation: Incarnation(7) };
    let other_life = Member { incarnation: Incarnation(6), ..me };
    for (number, primary) in [(5, me), (1, other_life)] {
        let (mut server, effects) = server_told(View { number: ViewNumber(number), primary, backup: None });
        assert!(server.machine().is_none());
        assert!(acknowledged(&effects).iter().all(|&acknowledged| acknowledged < 5), "{effects:?}");
        let request = Request::Do { request: RequestNumber(1), op: get("x") };
        let answers = step(&mut server, Time::ZERO, Input::Request { from: ClientId(1), request });
        let moved =
            Response::Refused { request: RequestNumber(1), refusal: Refusal::Redirect { leader: None } };
        assert!(
            matches!(&answers[..], [Effect::Reply { response, .. }] if *response == moved),
            "{answers:?}"
        );
    }
    let (server, effects) = server_told(View { number: ViewNumber(1), primary: me, backup: None });
    assert!(server.machine().is_some(), "the incarnation named by the first view starts with an empty store");
    assert_eq!(acknowledged(&effects).last(), Some(&1));
}

#[test]
fn a_restarted_server_ignores_messages_to_or_about_its_earlier_incarnation() {
    let former = Member { node: n(1), incarnation: Incarnation(6) };
    let primary = Member { node: n(2), incarnation: Incarnation(3) };
    let view = View { number: ViewNumber(4), primary, backup: Some(former) };
    let mut server = Node::recover(&config(3, None), boot(n(1), 7), Vec::new());
    let stamp = Stamp { service: Incarnation(1), at_ns: 1 };
    let late = Message::Newest { incarnation: former.incarnation, view: Some(view.clone()), stamp };
    let piece = SyncPiece { view, piece: Whole::new(b"x".to_vec()).piece(0, 1) };
    for (from, message) in [(vs(), late), (n(2), Message::Sync(piece))] {
        step(&mut server, Time::ZERO, Input::Message { from, message });
        assert_eq!(server.view(), None);
    }
}

#[test]
fn a_waiting_primary_accepts_a_limited_number_of_operations_and_is_busy_for_others() {
    let mut world = World::<Pb>::formed(1, Config { queue_ops_max: 3, ..config(3, None) }, 1);
    let clients = [(); 5].map(|()| world.new_client_does(get("x")));
    let held = world.start_backup_slowly();
    let busy = world.count(is_busy);
    for client in clients {
        world.invoke(client, append("a", &format!("t{} ", client.0)));
    }
    world.run(ms(10));
    assert_eq!(world.counted(busy), 2);
    world.end(held);
    world.wait_answered(&clients);
    world.check();
}

#[test]
fn long_values_are_forwarded_in_messages_of_limited_size() {
    let mut world = formed(1);
    let clients = [(); 20].map(|()| world.new_client_does(get("x")));
    let held = world.start_backup_slowly();
    for client in clients {
        world.invoke(client, put(&format!("k{}", client.0), &"x".repeat(100_000)));
    }
    let too_long = world.count(|packet| match &packet.body {
        Body::Message(Message::Forward { commands, .. }) => {
            commands.iter().map(|command| command.op.bytes()).sum::<usize>() > systems::pb::FORWARD_BYTES_MAX
        }
        Body::Message(Message::Sync(piece)) => piece.piece.bytes.len() > systems::pb::SYNC_PIECE_BYTES_MAX,
        _ => false,
    });
    world.run(ms(10));
    world.end(held);
    world.wait_answered(&clients);
    world.restart(n(2));
    world.wait_formed_in("3(n1, n2)");
    assert_eq!(world.counted(too_long), 0);
    assert!(Pb::agrees(&world), "{world:?}");
}

#[test]
fn a_cluster_is_formed_soon_after_its_nodes_were_started() {
    let mut world = World::<Pb>::of(1, config(3, None));
    for node in [vs(), n(1), n(2), n(3)] {
        world.start(node);
    }
    world.run(ms(30));
    assert!(world.observer.formed(), "{world:?}");
}

#[test]
fn a_cluster_continues_to_serve_while_the_view_service_is_down_and_afterwards() {
    let mut world = formed(3);
    let client = world.new_client_does(put("x", "1"));
    world.kill(vs());
    world.run(ms(3000));
    world.ask(client, put("x", "2"));
    world.start(vs());
    world.run(ms(3000));
    assert_eq!(world.shown_view(), "2(n1, n2)", "no server is declared dead");
    world.kill(n(1));
    assert_eq!(world.ask(client, get("x")), value("2"));
    world.check();
}

#[test]
fn a_resumed_old_primary_does_not_answer_the_operations_it_had_accepted() {
    let mut world = formed(2);
    let client = world.new_client_does(put("x", "1"));
    world.pause(n(1));
    let reader = world.client(HASTY);
    world.wait_for_view("3(n2, -)");
    world.ask(client, put("x", "2"));
    world.resume(n(1));
    assert_eq!(world.ask(reader, get("x")), value("2"));
    world.wait_formed();
    world.check();
}

#[test]
fn after_a_lost_confirmation_a_primary_asks_before_it_repeats_messages() {
    let mut world = formed(2);
    let client = world.new_client_does(put("x", "1"));
    world.lose_next(1, |packet| matches!(packet.body, Body::Message(Message::Executed { .. })));
    let told = world.count(|packet| {
        matches!(&packet.body, Body::Message(Message::Forward { commands, .. }) if !commands.is_empty())
    });
    world.ask(client, put("x", "2"));
    assert!(world.counted(told) <= 2, "once, and once for the client's own retry");
}
