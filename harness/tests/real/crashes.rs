//! Servers are killed and restarted again and again (MIT 6.824 lab 2B, `TestRepeatedCrash` and `TestRepeatedCrashUnreliable`).

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use adapters::pb::Pb;
use nemesis::lab::Impairment;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use super::clients::Client;
use super::trial::{ClusterConfig, Trial};
use super::wait::{LIMIT, await_some, sleep};

/// How many servers are killed, one after another.
const KILLS: usize = 10;

/// The longest time a server stays down. Most of these times are too short for the view service to notice.
const DOWN_MS_MAX: u64 = 700;

/// A client goes on until it has done this many rounds.
const ROUNDS_MIN: u64 = 20;

/// A client rests this long after each round, so that it leaves the CPUs to others.
const PAUSE: Duration = Duration::from_millis(5);

/// Number of keys of each client. With this many keys, most values were put before the last server restarted.
const OWN_KEYS: u32 = 500;

/// The key to which all clients append.
const SHARED: &str = "shared";

/// Whether clients also append.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Appends {
    None,
    ToSharedKey,
}

pub(crate) fn repeated() {
    crash_repeatedly(&Impairment::NONE, Appends::None, 11);
}

pub(crate) fn repeated_and_unreliable() {
    crash_repeatedly(&Impairment { loss_ppm: 5_000, ..Impairment::NONE }, Appends::ToSharedKey, 12);
}

fn crash_repeatedly(shape: &Impairment, appends: Appends, seed: u64) {
    let mut trial = Trial::open(&ClusterConfig { servers: 3, started: 3, flaw: None });
    trial.await_pair();
    trial.shape_all(shape);
    let stop = &AtomicBool::new(false);
    let clients: Vec<(usize, Client)> = (0..2).map(|number| (number, trial.client())).collect();
    let ended: Vec<thread::Result<u64>> = thread::scope(|scope| {
        let work = |(number, client)| scope.spawn(move || keep_working(number, client, appends, stop));
        let workers: Vec<_> = clients.into_iter().map(work).collect();
        let stop = Stop(stop);
        kill_and_restart(&mut trial, seed);
        drop(stop);
        workers.into_iter().map(|worker| worker.join()).collect()
    });
    let rounds: Result<Vec<u64>, _> = ended.into_iter().collect();
    let rounds =
        rounds.unwrap_or_else(|_| panic!("a client failed; the cluster is lost: {:?}", trial.lost()));
    trial.shape_all(&Impairment::NONE);
    expect_appends(&mut trial, appends, &rounds);
    let mut client = trial.client();
    client.put("last", "words");
    client.expect("last", "words");
}

/// Stops the clients, also when the scenario fails.
struct Stop<'a>(&'a AtomicBool);

impl Drop for Stop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// Kills servers that the cluster can lose and restarts them.
fn kill_and_restart(trial: &mut Trial, seed: u64) {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    for _ in 0..KILLS {
        let victim = await_some(LIMIT, || {
            let mut servers = trial.expendable();
            servers.retain(|node| *node != Pb::service());
            if trial.observer().formed() { servers.choose(&mut rng).copied() } else { None }
        });
        let victim = victim.unwrap_or_else(|| panic!("no server could be spared: {:?}", trial.lost()));
        trial.kill(victim);
        sleep(Duration::from_millis(rng.random_range(0..=DOWN_MS_MAX)));
        trial.start(victim);
    }
}

/// Reads the last value and puts a new one, on the client's own keys, until `stop` is set. Returns the number of rounds.
fn keep_working(number: usize, mut client: Client, appends: Appends, stop: &AtomicBool) -> u64 {
    let mut last: BTreeMap<String, String> = BTreeMap::new();
    let mut rng = ChaCha8Rng::seed_from_u64(number as u64);
    let mut round = 0;
    while !stop.load(Ordering::Relaxed) || round < ROUNDS_MIN {
        let key = format!("own-{number}-{}", rng.random_range(0..OWN_KEYS));
        let value = round.to_string();
        assert_eq!(client.get(&key).as_ref(), last.get(&key), "{key} is not as it was put last");
        client.put(&key, &value);
        last.insert(key, value);
        if appends == Appends::ToSharedKey {
            client.append(SHARED, &token(number, round));
        }
        round += 1;
        sleep(PAUSE);
    }
    for (key, value) in last {
        assert_eq!(client.get(&key), Some(value), "{key} is not as it was put last");
    }
    round
}

fn token(client: usize, round: u64) -> String {
    format!("{client}.{round} ")
}

/// Checks that every append took effect once, and those of each client in order.
fn expect_appends(trial: &mut Trial, appends: Appends, rounds: &[u64]) {
    let list = trial.client().get(SHARED).unwrap_or_default();
    for (number, rounds) in rounds.iter().enumerate() {
        let expected: Vec<String> = match appends {
            Appends::None => Vec::new(),
            Appends::ToSharedKey => (0..*rounds).map(|round| token(number, round)).collect(),
        };
        let head = format!("{number}.");
        let found: Vec<&str> = list.split_inclusive(' ').filter(|token| token.starts_with(&head)).collect();
        assert_eq!(found, expected, "the appends of client {number}");
    }
}
