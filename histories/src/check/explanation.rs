//! The result of a check in the words of the model.

use std::collections::BTreeSet;
use std::fmt::{self, Debug, Display};

use super::{Call, Checked, Decision, Model, Violation, decide, page, partition};
use crate::checker::Limits;
use crate::journal::Index;
use crate::op::Process;
use crate::report::scene::{Part, Row, Scene, Span};
use crate::report::text;

/// Maximum number of concurrent calls that are drawn beside a proof.
const CONCURRENT_SHOWN_MAX: usize = 6;

/// Maximum number of states in the text. The page has all that are known.
const STATES_SHOWN_MAX: usize = 4;

/// A longer description loses its middle in the text.
const DESCRIPTION_CHARS_MAX: usize = 160;

/// What the calls in [`Violation::proof`] show. The history is not linearizable in either case.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Evidence {
    /// No order explains these calls, whether or not any other call took effect.
    Proof,
    /// No short proof was found. Given the other calls as recorded, every order gets stuck at [`Violation::call`]. If any one of the other
    /// named calls had taken effect later or never, an order would get past it.
    Stuck,
}

/// The result of [`explain`]. `Display` gives it in words, with a timeline of a violation.
pub struct Explanation<'a, M: Model> {
    pub(super) model: &'a M,
    pub(super) calls: &'a [Call<M::Input, M::Output>],
    decision: Decision<M::State>,
}

/// Like [`check`](super::check), with a result that can be printed or saved as an HTML page.
///
/// # Panics
/// With debug assertions, if [`Model::effect`] is found to be wrong.
pub fn explain<'a, M: Model>(model: &'a M, calls: &'a [Call<M::Input, M::Output>]) -> Explanation<'a, M> {
    explain_within(model, calls, &Limits::default())
}

/// Like [`explain`], with limits on time and memory.
///
/// # Panics
/// With debug assertions, if [`Model::effect`] is found to be wrong.
pub fn explain_within<'a, M: Model>(
    model: &'a M,
    calls: &'a [Call<M::Input, M::Output>],
    limits: &Limits<'_>,
) -> Explanation<'a, M> {
    Explanation { model, calls, decision: decide(model, calls, limits) }
}

impl<M: Model> Explanation<'_, M> {
    /// What [`check`](super::check) returns.
    #[must_use]
    pub const fn checked(&self) -> &Checked<M::State> {
        &self.decision.checked
    }

    /// Whether an order was found. False for a violation and for an unknown result.
    #[must_use]
    pub const fn is_linearizable(&self) -> bool {
        matches!(self.decision.checked, Checked::Linearizable(_))
    }

    /// What the calls of a violation show; `None` without a violation.
    #[must_use]
    pub const fn evidence(&self) -> Option<Evidence> {
        self.decision.evidence
    }
}

impl<M: Model<Input: Debug, Output: Debug, State: Debug>> Explanation<'_, M> {
    /// A self-contained HTML page with the result and a timeline of the calls.
    #[must_use]
    pub fn html(&self) -> String {
        page::render(self)
    }

    pub(super) fn headline(&self) -> String {
        match self.checked() {
            Checked::Linearizable(_) => {
                format!("Linearizable: an order explains all {} calls.", self.calls.len())
            }
            Checked::Unknown(reason) => format!("Unknown: {reason}."),
            Checked::Violation(Violation { call, .. }) => {
                format!(
                    "Not linearizable: no order explains call {call}, {}.",
                    shorten(&self.describe_call(*call))
                )
            }
        }
    }

    /// The sentence that introduces the calls of a violation.
    pub(super) fn claim(&self, violation: &Violation<M::State>) -> String {
        if self.evidence() == Some(Evidence::Proof) {
            return "Proof: no order explains these calls, whether or not any other call took effect."
                .to_owned();
        }
        let conflicts = if violation.proof.len() > 1 {
            " It conflicts with each of the other calls listed here."
        } else {
            ""
        };
        format!(
            "No short proof was found. Given the other calls as recorded, every order gets stuck at call {}.{conflicts}",
            violation.call
        )
    }

    pub(super) fn describe_call(&self, index: usize) -> String {
        let Call { input, output, .. } = &self.calls[index];
        self.model.describe_call(input, output.as_ref()).unwrap_or_else(|| match output {
            Some(output) => format!("{input:?} -> {output:?}"),
            None => format!("{input:?} -> unknown"),
        })
    }

    pub(super) fn describe_state(&self, state: &M::State) -> String {
        self.model.describe_state(state).unwrap_or_else(|| format!("{state:?}"))
    }

    /// The calls of a violation, and some in the same partition that are concurrent with the stuck one.
    pub(super) fn violation_scene(&self, violation: &Violation<M::State>) -> Scene {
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
        indices.sort_by_key(|&index| (self.calls[index].start, index));
        let end = |call: &Call<M::Input, M::Output>| call.output.as_ref().map(|_| call.end.max(call.start));
        let calls = indices.iter().map(|&index| &self.calls[index]);
        let times: BTreeSet<u64> = calls.flat_map(|call| [Some(call.start), end(call)]).flatten().collect();
        let times: Vec<u64> = times.into_iter().collect();
        let place = |time: u64| times.partition_point(|&other| other < time);
        let proof = match self.checked() {
            Checked::Violation(violation) => &violation.proof[..],
            Checked::Linearizable(_) | Checked::Unknown(_) => &[],
        };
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
                span: Span { name, from: place(call.start), to: end(call).map(place) },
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
        let Checked::Violation(violation) = self.checked() else { return Ok(()) };
        writeln!(f, "\n{}", self.claim(violation))?;
        for &index in &violation.proof {
            writeln!(f, "  call {index}: {}", shorten(&self.describe_call(index)))?;
        }
        if !violation.states.is_empty() {
            writeln!(f, "Possible states when call {} ended include:", violation.call)?;
        }
        for state in violation.states.iter().take(STATES_SHOWN_MAX) {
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
