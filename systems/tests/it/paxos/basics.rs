//! The behaviour of a log with no faults or only a few.

use replication::service::kv::Answer;

use super::Paxos;
use super::cluster::config;
use crate::kv::{append, get, put, value};
use crate::world::{World, ms};

#[test]
fn a_written_value_is_read() {
    for nodes in [1, 2, 3, 5] {
        let (mut world, client) = World::<Paxos>::formed(1, config(nodes, None)).with_client();
        assert_eq!(world.ask(client, put("a", "1")), Answer::Done);
        assert_eq!(world.ask(client, append("a", "2")), Answer::Done);
        assert_eq!(world.ask(client, get("a")), value("12"));
        world.settle();
    }
}

#[test]
fn a_dead_leader_is_replaced_and_nothing_is_lost() {
    let mut world = World::<Paxos>::formed(1, config(3, None));
    let client = world.new_client_does(put("a", "1"));
    let leader = world.leader().unwrap();
    world.kill(leader);
    assert_eq!(world.ask_within(ms(1000), client, get("a")), value("1"));
    world.start(leader);
    world.settle();
}

#[test]
fn all_data_survives_the_death_of_all_nodes() {
    World::<Paxos>::formed(1, config(3, None)).check_death_of_all();
}
