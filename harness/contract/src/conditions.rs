//! The environment of a simulated run: speed of network and disks, errors of clocks, and how long nodes and clients wait.

use std::time::Duration;

use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_chacha::ChaCha12Rng;
use replication::group::Routing;
use serde::{Deserialize, Serialize};

/// Time within which a node can fetch the whole state, chunk by chunk.
const FETCH_MAX: Duration = Duration::from_secs(2);

/// Size of the state that a node may have to fetch before the cluster can answer.
const STATE_BYTES: u32 = 64 << 10;

/// More words of a random stream than the settings of a run take.
const ASIDE_WORDS: u128 = 1 << 16;

/// The environment of a simulated run. `test.toml` records it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct Conditions {
    /// Timeouts of the nodes, in percent of their defaults.
    pub timeouts_percent: u32,
    /// Timeouts of the clients, in percent of their defaults.
    pub patience_percent: u32,
    /// Largest part of a state transfer in one message, unless the system's own limit is lower.
    pub transfer_bytes_max: u32,
    /// Shortest time that a message takes.
    pub latency_us: u64,
    /// Longest random delay on top of it.
    pub jitter_us: u64,
    /// Number of messages in a million that are stalled for up to `stall_us_max`.
    pub stalls_ppm: u32,
    pub stall_us_max: u64,
    /// Longest time until a record is durable.
    pub sync_us_max: u64,
    /// Largest error of a node's clock, in parts per million.
    pub drift_ppm_max: u32,
    /// Percentage of cut links that deliver afterwards what was sent while they were cut, like a TCP connection that survives.
    pub kept_percent: u32,
    /// Percentage of kills that happen between two effects of one step.
    pub mid_step_percent: u32,
    /// Percentage of kills that happen after a node has stored something, and before it has logged or sent anything about it. A real server
    /// handles all waiting inputs, syncs once, and only then writes its event log and its messages.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub unlogged_percent: u32,
    /// Whether nodes with a flaw ask a quorum before they replace a leader. A case that does not say so was recorded with nodes that did
    /// not ask, and may need such nodes to show its flaw. Nodes without a flaw always ask.
    #[serde(default)]
    pub pre_vote: bool,
    /// Whether each variant of a user's message type is a kind of message at which faults can aim. Otherwise all are of one kind.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub message_variants: bool,
    /// Where the clients of a user's protocol send a new request first.
    #[serde(default, skip_serializing_if = "is_sticky")]
    pub routing: Routing,
}

impl Default for Conditions {
    /// The network and disk of one machine, good clocks, and default timeouts.
    fn default() -> Self {
        Self {
            timeouts_percent: 100,
            patience_percent: 100,
            transfer_bytes_max: 256 << 10,
            latency_us: 100,
            jitter_us: 300,
            stalls_ppm: 0,
            stall_us_max: 0,
            sync_us_max: 1_000,
            drift_ppm_max: 100,
            kept_percent: 50,
            mid_step_percent: 50,
            unlogged_percent: 0,
            pre_vote: true,
            message_variants: false,
            routing: Routing::Sticky,
        }
    }
}

impl Conditions {
    /// Random conditions, most of them close to the defaults and some far from them.
    pub fn draw(rng: &mut ChaCha12Rng) -> Self {
        Self {
            timeouts_percent: one_of(&[50, 100, 100, 200], rng),
            patience_percent: one_of(&[50, 100, 100, 300], rng),
            transfer_bytes_max: one_of(&[64, 1 << 10, 256 << 10, 256 << 10], rng),
            latency_us: one_of(&[50, 100, 1_000, 10_000], rng),
            jitter_us: one_of(&[50, 300, 2_000, 20_000], rng),
            stalls_ppm: one_of(&[0, 0, 100, 2_000], rng),
            stall_us_max: one_of(&[50_000, 300_000, 1_500_000], rng),
            sync_us_max: one_of(&[100, 1_000, 20_000], rng),
            drift_ppm_max: one_of(&[0, 100, 1_000, 50_000], rng),
            kept_percent: one_of(&[0, 50, 50, 100], rng),
            mid_step_percent: rng.random_range(0..=100),
            unlogged_percent: one_of(&[0, 50, 100], &mut aside(rng)),
            pre_vote: true,
            message_variants: false,
            routing: Routing::Sticky,
        }
    }

    /// The same conditions, but with messages large enough to fetch a state of `bytes` bytes in about two seconds. With small messages on a
    /// slow network a node might never catch up, which would be not the system's fault.
    pub fn for_states_of(self, bytes: u64) -> Self {
        let pieces = (FETCH_MAX.as_micros() as u64 / self.piece_us().max(1)).max(1);
        let needed = u32::try_from(bytes.div_ceil(pieces)).unwrap_or(u32::MAX);
        let usual = Self::default().transfer_bytes_max;
        Self { transfer_bytes_max: self.transfer_bytes_max.max(needed.min(usual)), ..self }
    }

    /// A node's timeout whose default is `span`.
    pub fn timeout(&self, span: Duration) -> Duration {
        span * self.timeouts_percent / 100
    }

    /// Longest downtime that a system may need to recover, if it needs `span` under default conditions.
    pub fn answers_within(&self, span: Duration) -> Duration {
        let percent = self.timeouts_percent.max(self.patience_percent).max(100);
        span * percent / 100 + self.fetching() + self.stall()
    }

    /// The longest time that a stalled message delays everything after it on its connection. Without that connection there may be no majority.
    pub const fn stall(&self) -> Duration {
        Duration::from_micros(if self.stalls_ppm == 0 { 0 } else { self.stall_us_max })
    }

    /// Time to fetch a state in chunks, one after the other.
    fn fetching(&self) -> Duration {
        let pieces = STATE_BYTES.div_ceil(self.transfer_bytes_max.max(1));
        Duration::from_micros(self.piece_us()) * pieces
    }

    /// Time to request a chunk of a state, to receive it, and to make it durable, in microseconds.
    fn piece_us(&self) -> u64 {
        let stalls_us = u64::from(self.stalls_ppm) * self.stall_us_max / 1_000_000;
        2 * (self.latency_us + self.jitter_us) + stalls_us + self.sync_us_max
    }

    /// A client's timeout whose default is `span`.
    pub fn client_timeout(&self, span: Duration) -> Duration {
        span * self.patience_percent / 100
    }
}

/// A distant part of the stream of `rng`. What is drawn from it does not change the other settings of a seed.
fn aside(rng: &ChaCha12Rng) -> ChaCha12Rng {
    let mut aside = rng.clone();
    aside.set_word_pos(rng.get_word_pos() + ASIDE_WORDS);
    aside
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes references")]
const fn is_zero(number: &u32) -> bool {
    *number == 0
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes references")]
fn is_sticky(routing: &Routing) -> bool {
    *routing == Routing::Sticky
}

fn one_of<T: Copy>(values: &[T], rng: &mut ChaCha12Rng) -> T {
    *values.choose(rng).expect("there is a value to choose")
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use rand::SeedableRng;
    use rand_chacha::ChaCha12Rng;

    use super::Conditions;

    #[test]
    fn a_system_has_more_time_if_messages_stall() {
        let second = Duration::from_secs(1);
        let calm = Conditions { stall_us_max: 1_500_000, ..Conditions::default() };
        let stalls = Conditions { stalls_ppm: 100, ..calm };
        assert!(calm.answers_within(second) + second < stalls.answers_within(second));
    }

    #[test]
    fn a_state_is_fetched_in_time_under_all_conditions() {
        for seed in 0..1_000 {
            let drawn = Conditions::draw(&mut ChaCha12Rng::seed_from_u64(seed));
            for bytes in [1 << 10, 64 << 10, 4 << 20] {
                let conditions = drawn.for_states_of(bytes);
                let pieces = bytes.div_ceil(u64::from(conditions.transfer_bytes_max));
                let fetched = Duration::from_micros(pieces * drawn.piece_us());
                assert!(fetched < Duration::from_secs(3), "{bytes} bytes take {fetched:?}: {conditions:?}");
            }
        }
    }
}
