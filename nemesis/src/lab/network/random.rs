//! Random numbers of the switch: a pure function of the run's seed, the link, the packet's number on it, and the purpose.
//!
//! The kernel decides the order in which packets arrive. What happens to the n-th packet of a link depends on the seed alone.

/// What a random number decides. The decisions about one packet are independent.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Purpose {
    /// Is the packet lost?
    Loss = 1,
    /// How much is added to its delay?
    Jitter = 2,
    /// Does it arrive a second time?
    Duplicate = 3,
    /// Is it overtaken by later ones?
    Reorder = 4,
    /// How much later is it, if it is a duplicate or overtaken?
    Spread = 5,
    /// Does it arrive with a flipped bit?
    Corruption = 6,
    /// Which bit is flipped?
    Bit = 7,
}

/// The random numbers of one link.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PacketRng {
    seed: u64,
}

impl PacketRng {
    /// The random numbers of link number `link` in a run with this seed.
    pub(crate) fn of_link(seed: u64, link: usize) -> Self {
        Self { seed: mix(seed ^ mix(link as u64)) }
    }

    /// A number below `bound`; always the same for the same packet and purpose.
    pub(crate) fn below(self, bound: u64, packet: u64, question: Purpose) -> u64 {
        let random = mix(self.seed ^ mix(packet.wrapping_mul(8) + question as u64));
        let scaled = (u128::from(random) * u128::from(bound)) >> 64;
        u64::try_from(scaled).expect("a fraction of a u64 is a u64")
    }
}

/// The finaliser of `SplitMix64` (Steele, Lea, Flood 2014).
fn mix(value: u64) -> u64 {
    let value = value.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let value = (value ^ (value >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let value = (value ^ (value >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    value ^ (value >> 31)
}

#[cfg(test)]
mod tests {
    use super::{PacketRng, Purpose};

    fn losses(seed: u64, link: usize, question: Purpose) -> Vec<bool> {
        let chance = PacketRng::of_link(seed, link);
        (0..10_000).map(|packet| chance.below(1_000_000, packet, question) < 100_000).collect()
    }

    #[test]
    fn the_same_seed_loses_the_same_packets() {
        assert_eq!(losses(7, 3, Purpose::Loss), losses(7, 3, Purpose::Loss));
    }

    #[test]
    fn another_seed_link_or_question_decides_otherwise() {
        let base = losses(7, 3, Purpose::Loss);
        assert_ne!(base, losses(8, 3, Purpose::Loss));
        assert_ne!(base, losses(7, 4, Purpose::Loss));
        assert_ne!(base, losses(7, 3, Purpose::Jitter));
    }

    #[test]
    fn a_tenth_of_the_packets_is_about_a_tenth() {
        let lost = losses(7, 3, Purpose::Loss).into_iter().filter(|lost| *lost).count();
        assert!((900..1100).contains(&lost), "{lost} of 10000");
    }
}
