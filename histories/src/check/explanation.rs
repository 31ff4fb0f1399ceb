//! The result of a check in the words of the model.

use std::collections::BTreeSet;
use std::fmt::{self, Debug, Display};

use super::decision::{Decision, Effort, decide};
use super::{Call, Checked, Model, Violation, page, partition};
use crate::checker::Limits;
use crate::journal::Index;
use crate::op::Process;
use crate::report::scene::{Part, Row, Scene, Span};
use crate::report::text;
use crate::shared_sort::SharedSort;

/// Maximum number of concurrent calls that are drawn beside a proof.
const CONCURRENT_SHOWN_MAX: usize = 6;

/// Maximum number of states in the text. The page has all that are known.
const STATES_SHOWN_MAX: usize = 4;

/// A longer description loses its middle in the text.
const DESCRIPTION_CHARS_MAX: usize = 160;

/// What the calls in [`Violation::proof`] show. The violation is certain in every case.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Evidence {
    /// No order explains these calls, whether or not any other call took effect.
    Proof,
    /// No order explains these calls by themselves, on a new object or from [`Explanation::start`], although one explains them without
    /// [`Violation::call`]. Every order of the whole history gets stuck at that call. The example shows why, but it is no proof, because it
    /// leaves the other calls out.
    Example,
    /// Neither a short proof nor an example was found. Given the other calls as recorded, every order gets stuck at [`Violation::call`]. If any one of the other
    /// named calls had taken effect later or never, an order would get past it.
    Stuck,
    /// Only for sequential consistency: the longest order that the search reached cannot be extended to [`Violation::call`]. The others
    /// are the next calls of some clients, and the last call of one.
    LongestOrder,
}

/// What the calls were checked for.
pub(super) enum Level {
    Linearizable,
    /// With the client of each call.
    Sequential(Vec<u64>),
}

/// The result of [`explain`]. `Display` gives it in words, with a timeline of a violation.
pub struct Explanation<'a, M: Model> {
    pub(super) model: &'a M,
    pub(super) calls: &'a [Call<M::Input, M::Output>],
    level: Level,
    decision: Decision<M::State>,
}

/// Like [`check`](super::check), with a result that can be printed or saved as an HTML page.
///
/// # Panics
/// With debug assertions, if [`Model::effect`] or [`Model::can_still_return`] is found to be wrong.
pub fn explain<'a, M: Model>(model: &'a M, calls: &'a [Call<M::Input, M::Output>]) -> Explanation<'a, M> {
    let decision = decide(model, calls, &Limits::default(), Effort::Limited);
    Explanation::new(model, calls, Level::Linearizable, decision)
}

/// Like [`explain`], with limits on time and memory.
///
/// # Panics
/// With debug assertions, if [`Model::effect`] or [`Model::can_still_return`] is found to be wrong.
pub fn explain_within<'a, M: Model>(
    model: &'a M,
    calls: &'a [Call<M::Input, M::Output>],
    limits: &Limits<'_>,
) -> Explanation<'a, M> {
    Explanation::new(model, calls, Level::Linearizable, decide(model, calls, limits, Effort::Unlimited))
}

impl<'a, M: Model> Explanation<'a, M> {
    pub(super) const fn new(
        model: &'a M,
        calls: &'a [Call<M::Input, M::Output>],
        level: Level,
        decision: Decision<M::State>,
    ) -> Self {
        Self { model, calls, level, decision }
    }

    /// What [`check`](super::check) returns.
    #[must_use]
    pub const fn checked(&self) -> &Checked<M::State> {
        &self.decision.checked
    }

    /// Whether an order was found. False for a violation and for an unknown result.
    #[must_use]
    pub const fn has_order(&self) -> bool {
        matches!(self.decision.checked, Checked::Linearizable(_))
    }

    /// Whether an order was found that respects real time. Always false for [`explain_sequential`](super::explain_sequential).
    #[must_use]
    pub const fn is_linearizable(&self) -> bool {
        self.has_order() && matches!(self.level, Level::Linearizable)
    }

    /// What the calls of a violation show; `None` without a violation.
    #[must_use]
    pub const fn evidence(&self) -> Option<Evidence> {
        self.decision.evidence
    }

    /// The state in which the calls of an [`Evidence::Example`] start; `None` for that of a new object. One order of the earlier calls
    /// leads to it.
    #[must_use]
    pub const fn start(&self) -> Option<&M::State> {
        self.decision.start.as_ref()
    }

    /// The calls of a violation, or those at which an unknown result got no further.
    pub(super) const fn finding(&self) -> Option<&Violation<M::State>> {
        match &self.decision.checked {
            Checked::Violation(violation) => Some(violation),
            Checked::Linearizable(_) | Checked::Unknown(_) => self.decision.suspicion.as_ref(),
        }
    }
}

impl<M: Model<Input: Debug, Output: Debug, State: Debug>> Explanation<'_, M> {
    /// A self-contained HTML page with the result and a timeline of the calls.
    #[must_use]
    pub fn html(&self) -> String {
        page::render(self)
    }

    /// The result on one line, with the calls of a violation and what they show, but without their indices.
    #[must_use]
    pub fn summary(&self) -> String {
        let Some(finding) = self.finding() else {
            return match self.checked() {
                Checked::Unknown(reason) => reason.clone(),
                Checked::Linearizable(_) | Checked::Violation(_) => {
                    format!("an order explains all {} calls", self.calls.len())
                }
            };
        };
        let describe = |index: &usize| shorten(&self.describe_call(*index));
        let call = describe(&finding.call);
        let mut summary = match self.checked() {
            Checked::Unknown(reason) => format!("{reason} at {call}"),
            Checked::Linearizable(_) | Checked::Violation(_) => format!("no order explains {call}"),
        };
        let calls: Vec<String> = finding.proof.iter().map(describe).collect();
        summary.push_str(&format!(". {}: {}", self.claim("it"), calls.join("; ")));
        let states = self.states_shown(finding);
        if !states.is_empty() {
            let states: Vec<String> = states
                .iter()
                .take(STATES_SHOWN_MAX)
                .map(|state| shorten(&self.describe_state(state)))
                .collect();
            summary.push_str(&format!(". {}: {}", self.states_title("it"), states.join(" or ")));
        }
        summary
    }

    pub(super) fn headline(&self) -> String {
        let (is, is_not) = match self.level {
            Level::Linearizable => ("Linearizable", "Not linearizable"),
            Level::Sequential(_) => ("Sequentially consistent", "Not sequentially consistent"),
        };
        match self.checked() {
            Checked::Linearizable(_) => format!("{is}: an order explains all {} calls.", self.calls.len()),
            Checked::Unknown(reason) => format!("Unknown: {reason}."),
            Checked::Violation(Violation { call, .. }) => {
                format!("{is_not}: no order explains call {call}, {}.", shorten(&self.describe_call(*call)))
            }
        }
    }

    /// Introduces the calls of the finding. `call` is what to call the stuck one.
    pub(super) fn claim(&self, call: &str) -> String {
        let start = match self.start() {
            Some(state) => format!(
                "from the state {}, which earlier calls can lead to",
                shorten(&self.describe_state(state))
            ),
            None => "on a new object".to_owned(),
        };
        let example = format!("by themselves, {start}, these calls have no order");
        let is_alone = self.finding().is_some_and(|finding| finding.proof.len() == 1);
        match self.evidence() {
            Some(Evidence::Proof) => {
                "Proof: no order explains these calls, whether or not any other call took effect".to_owned()
            }
            Some(Evidence::Example) => {
                format!("Every order of the whole history gets stuck at {call}. Reduced example: {example}")
            }
            Some(Evidence::Stuck) if is_alone => {
                format!(
                    "No short proof was found. Given the other calls as recorded, every order gets stuck at {call}"
                )
            }
            Some(Evidence::Stuck) => format!(
                "No short proof was found. Given the other calls as recorded, every order gets stuck at {call}. \
                 An order would get past {call} if any one other call of these had taken effect later or never"
            ),
            Some(Evidence::LongestOrder) => format!(
                "No order keeps the calls of each client in their order. The longest one found cannot be extended to {call}. \
                 The calls around its end"
            ),
            None => format!(
                "No order was found that gets past {call}, but not all were tried; for a collection, `Model::item` can settle this. \
                 A likely violation: {example}"
            ),
        }
    }

    /// An example needs no states of the whole history.
    pub(super) fn states_shown<'v>(&self, finding: &'v Violation<M::State>) -> &'v [M::State] {
        if self.evidence() == Some(Evidence::Example) { &[] } else { &finding.states }
    }

    pub(super) fn states_title(&self, call: &str) -> String {
        match self.level {
            Level::Linearizable => format!("Possible states when {call} ended include"),
            Level::Sequential(_) => "The state after that order".to_owned(),
        }
    }

    pub(super) fn describe_call(&self, index: usize) -> String {
        let Call { input, output, .. } = &self.calls[index];
        let call = self.model.describe_call(input, output.as_ref()).unwrap_or_else(|| match output {
            Some(output) => format!("{input:?} -> {output:?}"),
            None => format!("{input:?} -> unknown"),
        });
        match &self.level {
            Level::Linearizable => call,
            Level::Sequential(clients) => format!("{call} by client {}", clients[index]),
        }
    }

    pub(super) fn describe_state(&self, state: &M::State) -> String {
        self.model.describe_state(state).unwrap_or_else(|| format!("{state:?}"))
    }

    /// The calls of a violation. Unless they stand by themselves, also some in the same partition that are concurrent with the stuck one.
    pub(super) fn violation_scene(&self, violation: &Violation<M::State>) -> Scene {
        let needs_context = matches!(self.evidence(), Some(Evidence::Proof | Evidence::Stuck));
        if !needs_context || matches!(self.level, Level::Sequential(_)) {
            return self.scene(violation.proof.clone());
        }
        let stuck = &self.calls[violation.call];
        let is_concurrent = |index: &usize| {
            let call = &self.calls[*index];
            call.start <= stuck.end && (call.output.is_none() || stuck.start <= call.end)
        };
        let concurrent: Vec<usize> = partition::split(self.model, self.calls)
            .into_iter()
            .filter(|partition| partition.calls.contains(&violation.call))
            .flat_map(|partition| partition.calls)
            .filter(|index| is_concurrent(index) && !violation.proof.contains(index))
            .collect();
        let shown = concurrent.iter().rev().take(CONCURRENT_SHOWN_MAX).chain(&violation.proof);
        let hidden = concurrent.len().saturating_sub(CONCURRENT_SHOWN_MAX);
        Scene { hidden, ..self.scene(shown.copied().collect()) }
    }

    /// The timeline of these calls. The index of a call takes the place of its process.
    pub(super) fn scene(&self, mut indices: Vec<usize>) -> Scene {
        indices.shared_sort_by_key(|&index| (self.calls[index].start, index));
        let end = |call: &Call<M::Input, M::Output>| call.output.as_ref().map(|_| call.end.max(call.start));
        let calls = indices.iter().map(|&index| &self.calls[index]);
        let times: BTreeSet<u64> = calls.flat_map(|call| [Some(call.start), end(call)]).flatten().collect();
        let times: Vec<u64> = times.into_iter().collect();
        let column = |time: u64| times.partition_point(|&other| other < time);
        let proof = self.finding().map_or(&[][..], |finding| &finding.proof);
        let row = |&index: &usize| {
            let call = &self.calls[index];
            let told = self.describe_call(index);
            let name = match end(call) {
                Some(end) => format!("{} to {end}", call.start),
                None => format!("{}, outcome unknown", call.start),
            };
            Row {
                index: Index(index as u64),
                process: Process(index as u64),
                node: None,
                brief: shorten(&told),
                told,
                part: if proof.contains(&index) { Part::Proof } else { Part::Around },
                span: Span { name, from: column(call.start), to: end(call).map(column) },
            }
        };
        Scene {
            key: None,
            rows: indices.iter().map(row).collect(),
            bands: Vec::new(),
            times: [times.first(), times.last()].map(|time| time.map(u64::to_string).unwrap_or_default()),
            places: times.len(),
            hidden: 0,
        }
    }
}

impl<M: Model<Input: Debug, Output: Debug, State: Debug>> Display for Explanation<'_, M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.headline())?;
        let Some(violation) = self.finding() else { return Ok(()) };
        let call = format!("call {}", violation.call);
        writeln!(f, "\n{}:", self.claim(&call))?;
        for &index in &violation.proof {
            writeln!(f, "  call {index}: {}", shorten(&self.describe_call(index)))?;
        }
        let states = self.states_shown(violation);
        if !states.is_empty() {
            writeln!(f, "{}:", self.states_title(&call))?;
        }
        for state in states.iter().take(STATES_SHOWN_MAX) {
            writeln!(f, "  {}", shorten(&self.describe_state(state)))?;
        }
        for line in text::draw(&self.violation_scene(violation)) {
            write!(f, "\n{}", line.text)?;
        }
        Ok(())
    }
}

impl<M: Model<State: Debug>> Debug for Explanation<'_, M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Explanation")
            .field("checked", self.checked())
            .field("evidence", &self.evidence())
            .finish_non_exhaustive()
    }
}

/// One line without control characters. A long one keeps both ends, because those of a stack or queue matter most.
fn shorten(description: &str) -> String {
    let chars: Vec<char> = description.replace(char::is_control, " ").chars().collect();
    if chars.len() <= DESCRIPTION_CHARS_MAX {
        return chars.into_iter().collect();
    }
    let head: String = chars[..DESCRIPTION_CHARS_MAX / 2].iter().collect();
    let tail: String = chars[chars.len() - DESCRIPTION_CHARS_MAX / 2..].iter().collect();
    format!("{head} ... {tail}")
}
