//! Primary/backup under random faults. dslabs lab 2 part 2 tests 16, 17 and 20 are searches of this kind.

use std::ops::Range;

use replication::service::kv::{Answer, Op};
use replication::{ClientId, Conclusion};
use systems::pb::{Config, Flaw};

use super::cluster::{config, vs};
use super::{Pb, is_forward, is_sync};
use crate::cluster::Cluster;
use crate::kv::{append, cas, get, not_linearizable, put, value};
use crate::random_runs::{KEYS, RandomRun, RandomlyTested, run};
use crate::timeouts::{HASTY, STUBBORN};
use crate::world::{FaultRates, Packet, World, ms, n};

impl RandomlyTested for Pb {
    fn replicates(packet: &Packet<Self::Replica>) -> bool {
        is_forward(packet) || is_sync(packet)
    }

    fn client(world: &mut World<Self>, number: usize) -> ClientId {
        world.client(if number.is_multiple_of(2) { STUBBORN } else { HASTY })
    }

    fn is_lost(world: &World<Self>) -> bool {
        world.observer.lost(&world.running()).is_some()
    }
}

const BUSY: RandomRun = RandomRun {
    clients: 4,
    reader: Some(3),
    operations: 80,
    chances: FaultRates::UNRELIABLE,
    trouble_every_ms: 300,
};

/// Checks a run, and returns whether its data has survived.
fn survives(seed: u64, config: Config, settings: RandomRun) -> bool {
    println!("seed {seed}");
    let mut world = World::<Pb>::started(seed, Config { sync_piece_bytes_max: 64, ..config });
    world.run(ms(300));
    let mut world = run(world, settings);
    world.run(ms(2_500));
    let survives = !Pb::is_lost(&world);
    if survives {
        read_both_copies(&mut world);
    }
    world.check();
    survives
}

/// The cluster has formed again. Reads everything, kills the primary, and reads everything again.
fn read_both_copies(world: &mut World<Pb>) {
    let has_backup = 1 < world.config.servers.len();
    let answers = |world: &mut World<Pb>| KEYS.iter().all(|key| world.read_during(key, ms(5_000)));
    assert_eq!(world.observer.formed(), has_backup, "{world:?}");
    assert!(answers(world) && Pb::agrees(world), "{world:?}");
    if has_backup {
        world.kill(world.view().primary.node);
        assert!(answers(world), "{world:?}");
    }
}

/// Checks that all seeds succeed. A few of a hundred runs with faults may have lost their data to several simultaneous deaths.
fn check(seeds: Range<u64>, servers: usize, settings: RandomRun) {
    let lost = seeds.clone().filter(|&seed| !survives(seed, config(servers, None), settings)).count();
    assert!(lost * 20 <= seeds.count(), "{lost} runs lost their data");
}

#[test]
#[ignore = "long"]
fn dslabs_16_and_17_one_client_with_one_server_and_with_three_in_any_schedule() {
    for servers in [1, 3] {
        check(
            skipped::seeds(0..100),
            servers,
            RandomRun { clients: 1, operations: 40, trouble_every_ms: 600, ..BUSY },
        );
    }
}

#[test]
#[ignore = "long"]
fn dslabs_20_many_clients_and_every_fault_at_once() {
    let reliable = RandomRun { chances: FaultRates::default(), ..BUSY };
    check(skipped::seeds(0..200), 3, reliable);
    check(skipped::seeds(200..400), 3, BUSY);
    check(skipped::seeds(400..500), 2, reliable);
    check(skipped::seeds(500..600), 4, RandomRun { clients: 5, ..reliable });
    check(
        skipped::seeds(600..700),
        3,
        RandomRun { chances: FaultRates { crash: 0.001, ..FaultRates::default() }, ..BUSY },
    );
}

/// Changes the answer of one of a few operations, and checks that this is noticed.
fn check_noticed(ops: &[Op], changed: usize, answer: Answer) {
    let (mut world, client) = World::<Pb>::formed(1, Config::new(vs(), vec![n(1)]), 1).with_client();
    for op in ops {
        world.ask(client, op.clone());
        world.run(ms(1));
    }
    assert_eq!(not_linearizable(&world.calls), None);
    world.calls[changed].ended.as_mut().unwrap().1 = Conclusion::Answered(answer);
    assert!(not_linearizable(&world.calls).is_some(), "{:?}", world.calls);
}

#[test]
fn the_oracle_finds_wrong_answers() {
    let appends = [append("a", "x "), get("a"), append("a", "y "), get("a")];
    check_noticed(&appends, 1, Answer::Value(None));
    check_noticed(&appends, 1, value("x y "));
    check_noticed(&appends, 3, value("x "));
    check_noticed(&appends, 3, value("y x "));
    check_noticed(&appends, 3, value("x y y "));
    let registers = [put("r", "1"), get("r"), put("r", "2"), cas("r", "2", "3"), get("r")];
    check_noticed(&registers, 1, value("2"));
    check_noticed(&registers, 4, value("2"));
    check_noticed(&registers, 3, Answer::Mismatch { saw: Some("1".into()) });
}

/// Flaws that random schedules find soon. The others need a particular schedule (see `flaws`) or much more time.
#[test]
#[ignore = "long"]
fn most_flaws_are_found_by_forty_random_schedules() {
    let rare = [Flaw::GetLocalRead, Flaw::IgnoreBackupError];
    for flaw in Flaw::ALL.into_iter().filter(|flaw| !rare.contains(flaw)) {
        let fails = |seed| std::panic::catch_unwind(|| survives(seed, config(3, Some(flaw)), BUSY)).is_err();
        assert!((0..40).any(fails), "{flaw} went unnoticed");
    }
}
