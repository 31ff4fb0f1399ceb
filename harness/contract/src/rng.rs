//! Random numbers. The seed of a run gives one independent stream for each purpose.

use rand::SeedableRng;
use rand_chacha::ChaCha12Rng;

/// What random numbers are used for. A new purpose gets a new number, so that the streams of the others do not change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    /// Which operations clients call.
    Operations = 1,
    /// When clients call them.
    Pace = 2,
    /// Packet loss and delay.
    Packets = 3,
    /// Seeds of the nodes.
    Nodes = 4,
    /// The simulated world: disks, clocks, crashes.
    World = 5,
    /// The mix of faults, rates, sizes and timeouts in a run of a sweep.
    Mix = 6,
    /// When the load is high and when it is low.
    Phases = 7,
    /// Which test commands run, and their seeds.
    Commands = 8,
}

pub fn stream(seed: u64, purpose: Purpose) -> ChaCha12Rng {
    let mut rng = ChaCha12Rng::seed_from_u64(seed);
    rng.set_stream(purpose as u64);
    rng
}
