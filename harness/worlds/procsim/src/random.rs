//! The random streams of a simulation: one for each purpose on each host and link, so that drawing from one never changes another.

use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;

use crate::HostId;

#[derive(Debug, Clone, Copy)]
pub(crate) enum Purpose {
    Scheduling(HostId),
    /// What programs get when they ask for random bytes.
    Entropy(HostId),
    Stalls(HostId),
    IdleLoops(HostId),
    Link {
        from: HostId,
        to: HostId,
    },
}

pub(crate) fn stream(seed: u64, purpose: Purpose) -> ChaCha8Rng {
    let number = match purpose {
        Purpose::Scheduling(host) => 1 << 32 | u64::from(host.0),
        Purpose::Entropy(host) => 2 << 32 | u64::from(host.0),
        Purpose::Stalls(host) => 4 << 32 | u64::from(host.0),
        Purpose::IdleLoops(host) => 5 << 32 | u64::from(host.0),
        Purpose::Link { from, to } => 3 << 32 | u64::from(from.0) << 16 | u64::from(to.0),
    };
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    rng.set_stream(number);
    rng
}
