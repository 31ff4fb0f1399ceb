//! What `explain` learns from reruns: the window in which a failure was decided, and the messages that it needs.

use std::io;

use engine::{Case, StoredRun};
use record::Message;
use record::aggregate::failure::Failure;
use record::aggregate::symptoms::Symptoms;
use record::causality::Causality;

use super::experiments::{Experiments, Resources};
use super::needed_messages::find_needed_messages;
use super::reruns::Original;
use super::retest::first_symptom;
use super::window::find_window;

/// Adds both to `causality`, as far as there is time. `watch` gets the number of links that are done, and of all.
pub fn add_decisive_steps(
    causality: &mut Causality,
    StoredRun { folder, results }: &StoredRun,
    case: &Case,
    failure: &Failure,
    resources: &Resources,
    watch: &mut dyn FnMut(usize, usize),
) -> io::Result<()> {
    let symptoms = Symptoms::of(results);
    let chosen = symptoms.iter().find(|symptom| failure.kinds.contains(&symptom.kind));
    let symptom = chosen.map(|symptom| symptom.identity.clone()).or_else(|| first_symptom(results));
    let experiments = &mut Experiments::new(case, symptom, resources)?;
    let Some(original) = Original::of(case, results, Some(folder), failure, experiments)? else {
        return Ok(());
    };
    causality.window = find_window(&original, experiments)?;
    if let Some(window) = causality.window
        && case.test.execution().has_snapshots()
    {
        let messages = Message::read_all(folder);
        causality.needed = Some(find_needed_messages(&original, window, &messages, experiments, watch)?);
    }
    Ok(())
}
