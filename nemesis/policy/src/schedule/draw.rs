//! Draws a schedule from a profile and a seed.
//!
//! Each nemesis draws its faults from its own random stream, so that adding another nemesis does not change them. Faults of different
//! nemeses overlap by chance. With two nemeses or more, *compositions* also put a fault of one deliberately into, or right behind, a fault
//! of another, and some runs have a [`staged`] fault. Times are whole milliseconds.
//!
//! * Partitions last 0.3 to 1 interval.
//! * Half of all pauses and kills are shorter than the failure detector's timeout (up to 0.8 times), and half
//!   are longer (1.5 to 6 times). One in four is triggered by an event instead of a time.
//! * There is one composition per two intervals, and a third of the runs have a staged fault.

use std::fmt;
use std::time::Duration;

use rand::seq::{IndexedRandom, SliceRandom};
use rand::{Rng as _, RngExt as _, SeedableRng};
use rand_chacha::ChaCha8Rng;

use super::Schedule;
use crate::episode::{Episode, FaultId, Triggers};
use crate::fault::{Fault, FaultFamily};
use crate::profile::quiet_period;
use crate::profile::{Cadence, Nemesis, Profile};
use crate::roster::Roster;
use crate::shuffle_bag::ShuffleBag;
use crate::target::Target;
use crate::trigger::{Event, RANDOM, Trigger, Visibility};

mod common_node;
mod continuous;
mod outages;
mod restarts;
mod round;
mod staged;

use common_node::common_node;
use continuous::{layered, quick_restarts};
use outages::outages;
use restarts::restarts;
use round::{Release, round};
use staged::staged;

/// One run in N with several nemeses has a staged fault.
const STAGED_ONE_IN: u32 = 3;

/// If there is at least this much time for faults, every nemesis begins at least two, otherwise at least one.
const TWICE_FROM_MS: u64 = 8_000;

/// The shortest down-time, unless the detector's timeout is too short for it.
const DOWN_MS_MIN: u64 = 50;

/// A fault waits for at most this many events.
const EVENTS_MAX: u32 = 5;

/// One pause or kill in N begins at an event and not at a fixed time: about half of the hard bugs need a crash at one exact moment.
const AT_EVENT_ONE_IN: u32 = 4;

/// How long faults overlap that follow each other without a break.
const OVERLAP_MS: u64 = 20;

/// None of a nemesis's faults can be done to this system.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DrawError {
    nemesis: &'static str,
    reason: String,
}

impl Schedule {
    /// The schedule of `seed`, for a system of these nodes.
    pub fn draw(profile: &Profile, seed: u64, roster: &Roster) -> Result<Self, DrawError> {
        let nemeses = profile.nemeses().nemeses();
        if nemeses.is_empty() {
            return Ok(Self::default());
        }
        let pace = Pace::of(profile);
        let stream_of = |nemesis: &&'static Nemesis| FaultStream::new(nemesis, roster, profile.visibility());
        let streams: Vec<FaultStream> = nemeses.iter().map(stream_of).collect::<Result<_, _>>()?;
        let mut draws = overlapping(streams, nemeses, &pace, roster, seed);
        if nemeses.iter().any(|nemesis| nemesis.name == FaultFamily::Kill.name()) {
            risk_the_last_copy(&mut draws, &pace, &mut stream(seed, "kill-all-at-last"));
            // Simulated runs are so many that chance combines these faults.
            if pace.visibility == Visibility::BlackBox {
                draws.extend(restarts(nemeses, &pace, &mut stream(seed, "restarts")));
            }
        }
        if nemeses.iter().any(|nemesis| nemesis.name == FaultFamily::Power.name()) {
            draws.extend(outages(&pace, &mut stream(seed, "outages")));
        }
        draws.sort_by_key(|draw| (draw.from_ms, draw.until_ms, draw.seed));
        let episodes = (1..).zip(draws).map(|(number, draw)| draw.episode(FaultId(number))).collect();
        Ok(Self::new(episodes, roster)
            .expect("only faults that fit the roster are drawn, within the limits of the profile"))
    }
}

/// Faults that overlap by chance and on purpose.
fn overlapping(
    streams: Vec<FaultStream>,
    nemeses: &[&'static Nemesis],
    pace: &Pace,
    roster: &Roster,
    seed: u64,
) -> Vec<Draw> {
    let mut draws = compositions(streams.clone(), pace, &mut stream(seed, "composition"));
    let mut rng = stream(seed, "staged");
    if 1 < nemeses.len() && rng.random_range(0..STAGED_ONE_IN) == 0 {
        draws.extend(staged(nemeses, pace, roster, &mut rng));
    }
    for faults in streams {
        let mut rng = stream(seed, faults.name);
        draws.extend(match faults.cadence {
            Cadence::Apart | Cadence::Unbroken => faults.all(pace, &mut rng),
            Cadence::Round => round(Release::AsPrimary, pace, roster, &mut rng),
            Cadence::LateVotes => round(Release::AsCandidate, pace, roster, &mut rng),
            Cadence::CommonNode => common_node(pace, roster, &mut rng),
            Cadence::Layered => layered(faults.attacks.values(), pace, &mut rng),
            Cadence::QuickRestarts => quick_restarts(pace, &mut rng),
        });
    }
    draws
}

/// The random stream for one `purpose`. Its number is the FNV-1a hash of the purpose.
fn stream(seed: u64, purpose: &str) -> ChaCha8Rng {
    let hash = |hash: u64, byte: u8| (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3);
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    rng.set_stream(purpose.bytes().fold(0xcbf2_9ce4_8422_2325, hash));
    rng
}

/// When faults may begin and end, and how soon they follow each other, in milliseconds.
struct Pace {
    begin_ms: u64,
    end_ms: u64,
    interval_ms: u64,
    detector_ms: u64,
    visibility: Visibility,
}

impl Pace {
    /// The first fault of a nemesis begins within 0.4 intervals and the next at most 1.4 later, and a fault lasts at least 0.3: an interval
    /// of the window / 2.2 leaves room for two faults, one of the window / 1.4 for one of full length.
    fn of(profile: &Profile) -> Self {
        let limit_ms = millis(profile.time_limit());
        let quiet_ms = millis(quiet_period(profile.time_limit()));
        let window_ms = limit_ms - 2 * quiet_ms;
        let interval_ms_max =
            if window_ms < TWICE_FROM_MS { window_ms * 10 / 14 } else { window_ms * 10 / 22 };
        Self {
            begin_ms: quiet_ms,
            end_ms: limit_ms - quiet_ms,
            interval_ms: millis(profile.interval()).min(interval_ms_max),
            detector_ms: millis(profile.detector()),
            visibility: profile.visibility(),
        }
    }

    fn tenths(&self, tenths: u64) -> u64 {
        self.interval_ms * tenths / 10
    }

    fn room_ms(&self, from_ms: u64) -> u64 {
        self.end_ms.saturating_sub(from_ms)
    }

    /// The shortest and the longest duration of a fault.
    fn bounds_ms(&self, family: FaultFamily, band: Band) -> (u64, u64) {
        let shortest_ms_max = self.tenths(3);
        let longest_ms_max = self.tenths(11);
        let below = |shortest_ms: u64| {
            let longest_ms = (self.detector_ms * 8 / 10).min(longest_ms_max);
            (shortest_ms.min(shortest_ms_max).max(1), longest_ms)
        };
        match (family, band) {
            (
                FaultFamily::Partition
                | FaultFamily::Packet
                | FaultFamily::Membership
                | FaultFamily::Disk
                | FaultFamily::Clock
                | FaultFamily::Resource
                | FaultFamily::Action
                | FaultFamily::Upgrade
                | FaultFamily::Connection
                | FaultFamily::Stall,
                _,
            ) => (self.tenths(3), self.tenths(10)),
            (FaultFamily::Pause, Band::Below) => below(self.detector_ms / 10),
            (FaultFamily::Kill | FaultFamily::Power, Band::Below) => {
                below(DOWN_MS_MIN.min(self.detector_ms * 4 / 10))
            }
            (FaultFamily::Pause | FaultFamily::Kill | FaultFamily::Power, Band::Above) => {
                (self.detector_ms * 15 / 10, (self.detector_ms * 6).min(longest_ms_max))
            }
        }
    }
}

fn millis(span: Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}

/// Whether a pause or a down-time is shorter or longer than the timeout of the failure detector.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Band {
    Below,
    Above,
}

/// A random fault without a number.
struct Draw {
    from_ms: u64,
    until_ms: u64,
    fault: Fault,
    target: Target,
    seed: u64,
    triggers: Triggers,
}

/// A random event that happens often enough to wait for.
fn event(visibility: Visibility, rng: &mut ChaCha8Rng) -> Trigger {
    let inside = [Event::BeforeSend, Event::AfterSend, Event::BeforeWrite, Event::AfterWrite];
    let event = match visibility {
        Visibility::WhiteBox => *inside.choose(rng).expect("there are events"),
        Visibility::BlackBox => Event::Acknowledgement,
    };
    let has_random_kind =
        matches!(event, Event::BeforeSend | Event::AfterSend) && rng.random_range(0..2) == 0;
    let detail = if has_random_kind { RANDOM } else { "" }.to_owned();
    Trigger { count: rng.random_range(1..=EVENTS_MAX), detail, ..Trigger::next(event) }
}

impl Draw {
    /// The same fault, but it begins at the first event of `trigger` after its time, and waits for an interval at most.
    fn at(self, trigger: Trigger, pace: &Pace) -> Self {
        let lasts = Some(Duration::from_millis(self.length_ms()));
        // Only the node of the event is at that exact moment, so the fault hits that node.
        let target = if self.target == Target::One && trigger.event.has_node() {
            Target::ThatNode
        } else {
            self.target
        };
        let until_ms = (self.until_ms + pace.interval_ms).min(pace.end_ms);
        Self { until_ms, target, triggers: Triggers { on: Some(trigger), lasts, off: None }, ..self }
    }

    /// The same fault, but it hits the node that becomes primary or begins a view change. Services and clients stay targets.
    fn at_takeover(self, pace: &Pace, rng: &mut ChaCha8Rng) -> Self {
        let event = if rng.random_range(0..2) == 0 { Event::NewPrimary } else { Event::ViewChange };
        let hits_replicas = !matches!(self.target, Target::Services | Target::Clients);
        let target = if hits_replicas && self.fault.takes(&Target::ThatNode) {
            Target::ThatNode
        } else {
            self.target.clone()
        };
        Self { target, triggers: Triggers::default(), ..self }.at(Trigger::next(event), pace)
    }

    fn length_ms(&self) -> u64 {
        self.triggers.lasts.map_or(self.until_ms - self.from_ms, millis)
    }

    fn episode(self, id: FaultId) -> Episode {
        Episode {
            id,
            from: Duration::from_millis(self.from_ms),
            until: Duration::from_millis(self.until_ms),
            fault: self.fault,
            target: self.target,
            seed: self.seed,
            triggers: self.triggers,
        }
    }
}

/// Draws the faults of one nemesis.
#[derive(Clone)]
struct FaultStream {
    name: &'static str,
    family: FaultFamily,
    cadence: Cadence,
    attacks: ShuffleBag<(Fault, Vec<Target>)>,
    bands: ShuffleBag<Band>,
}

impl FaultStream {
    fn new(nemesis: &'static Nemesis, roster: &Roster, visibility: Visibility) -> Result<Self, DrawError> {
        let attacks =
            nemesis.attacks_on(roster, visibility).map_err(|reason| DrawError::new(nemesis, reason))?;
        Ok(Self {
            name: nemesis.name,
            family: nemesis.family,
            cadence: nemesis.cadence,
            attacks: ShuffleBag::new(attacks),
            bands: ShuffleBag::new(vec![Band::Below, Band::Above]),
        })
    }

    /// The faults of the whole run: they begin 0.4 to 1.4 intervals apart and leave some time between one and the next, or none.
    fn all(mut self, pace: &Pace, rng: &mut ChaCha8Rng) -> Vec<Draw> {
        let mut draws = Vec::new();
        let mut from_ms = pace.begin_ms + rng.random_range(0..=pace.tenths(4));
        while let Some(draw) = self.one(from_ms, pace, rng) {
            from_ms = match self.cadence {
                Cadence::Apart => {
                    let gap_ms = rng.random_range(pace.tenths(4)..=pace.tenths(14));
                    from_ms + gap_ms.max(draw.length_ms() * 5 / 4)
                }
                Cadence::Unbroken
                | Cadence::Round
                | Cadence::LateVotes
                | Cadence::CommonNode
                | Cadence::Layered
                | Cadence::QuickRestarts => draw.until_ms.saturating_sub(OVERLAP_MS).max(from_ms + 1),
            };
            draws.push(draw);
        }
        draws
    }

    /// A fault that begins at `from_ms`, unless there is no room for it before the end.
    fn one(&mut self, from_ms: u64, pace: &Pace, rng: &mut ChaCha8Rng) -> Option<Draw> {
        let length_ms = self.length_ms(pace, pace.room_ms(from_ms), rng)?;
        let (fault, targets) = self.attacks.deal(rng);
        let target = targets.choose(rng).expect("an attack has a target").clone();
        // 32 bits, because people may have to read them and TOML's integers are signed.
        let seed = u64::from(rng.next_u32());
        let triggers = Triggers::default();
        let draw = Draw { from_ms, until_ms: from_ms + length_ms, fault, target, seed, triggers };
        let at_event = rng.random_range(0..AT_EVENT_ONE_IN) == 0
            && matches!(fault, Fault::Pause | Fault::PauseOne | Fault::Kill | Fault::KillOne | Fault::Power);
        Some(if at_event { draw.at(event(pace.visibility, rng), pace) } else { draw })
    }

    /// How long a fault lasts: above or below the detector's timeout, as `bands` deals, or below it if there is no time for more.
    fn length_ms(&mut self, pace: &Pace, room_ms: u64, rng: &mut ChaCha8Rng) -> Option<u64> {
        let band = self.bands.deal(rng);
        [band, Band::Below].into_iter().find_map(|band| {
            let (shortest_ms, longest_ms) = pace.bounds_ms(self.family, band);
            let longest_ms = longest_ms.min(room_ms);
            (shortest_ms <= longest_ms).then(|| rng.random_range(shortest_ms..=longest_ms))
        })
    }
}

/// In two runs of three, kills in the last third of the run may hit the last copy of the data: either the last kill hits all replicas at
/// once, or every late kill hits the primaries. A system that keeps its data in memory cannot answer from then on. The rest of the run
/// shows nothing else, so this happens late.
fn risk_the_last_copy(draws: &mut [Draw], pace: &Pace, rng: &mut ChaCha8Rng) {
    let late_ms = pace.end_ms - pace.room_ms(pace.begin_ms) / 3;
    let late = draws.iter_mut().filter(|draw| draw.fault == Fault::Kill && late_ms <= draw.from_ms);
    match rng.random_range(0..3) {
        0 => {
            if let Some(last) = late.max_by_key(|draw| draw.from_ms) {
                (last.fault, last.target) = (Fault::KillAll, Target::All);
            }
        }
        1 => late.for_each(|draw| (draw.fault, draw.target) = (Fault::KillLastCopy, Target::Primaries)),
        _ => {}
    }
}

/// How the two faults of a composition follow each other.
#[derive(Clone, Copy)]
enum Pattern {
    /// The second begins while the first is in effect.
    Within,
    /// The second begins right after the first, when the system may not have recovered.
    Behind,
    /// The second begins at a change of the primary and hits the node that takes over.
    Takeover,
}

/// One composition for every two intervals.
fn composition_count(pace: &Pace) -> u64 {
    pace.room_ms(pace.begin_ms) / (2 * pace.interval_ms)
}

/// All compositions, spread over the window.
fn compositions(mut streams: Vec<FaultStream>, pace: &Pace, rng: &mut ChaCha8Rng) -> Vec<Draw> {
    if streams.len() < 2 {
        return Vec::new();
    }
    let window_ms = pace.room_ms(pace.begin_ms);
    let count = composition_count(pace);
    let mut patterns = ShuffleBag::new(vec![Pattern::Within, Pattern::Behind, Pattern::Takeover]);
    let mut draws = Vec::new();
    for number in 0..count {
        let stretch_ms = window_ms / count;
        let from_ms = pace.begin_ms + number * stretch_ms + rng.random_range(0..=stretch_ms / 2);
        draws.extend(composition(patterns.deal(rng), &mut streams, from_ms, pace, rng));
    }
    draws
}

fn composition(
    pattern: Pattern,
    streams: &mut [FaultStream],
    from_ms: u64,
    pace: &Pace,
    rng: &mut ChaCha8Rng,
) -> Vec<Draw> {
    streams.shuffle(rng);
    let [first, second, ..] = streams else {
        return Vec::new();
    };
    let Some(outer) = first.one(from_ms, pace, rng) else {
        return Vec::new();
    };
    let length_ms = outer.length_ms();
    let next_ms = match pattern {
        Pattern::Takeover => outer.from_ms,
        Pattern::Within => outer.from_ms + length_ms * rng.random_range(10..=90) / 100,
        Pattern::Behind => outer.until_ms + rng.random_range(0..=2 * pace.detector_ms),
    };
    let inner = second.one(next_ms, pace, rng).map(|inner| match pattern {
        Pattern::Takeover => inner.at_takeover(pace, rng),
        Pattern::Within | Pattern::Behind => inner,
    });
    std::iter::once(outer).chain(inner).collect()
}

impl DrawError {
    pub(crate) const fn new(nemesis: &Nemesis, reason: String) -> Self {
        Self { nemesis: nemesis.name, reason }
    }
}

impl fmt::Display for DrawError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "nemesis {:?} cannot affect this system: {}", self.nemesis, self.reason)
    }
}

impl std::error::Error for DrawError {}
