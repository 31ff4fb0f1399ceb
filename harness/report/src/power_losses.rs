//! What the power losses of a run did, in words.

use std::collections::BTreeMap;

use histories::plain;

use record::fault::FaultRecord;
use record::results::Results;
use record::story::LossStory;

/// A summary names this many paths, and counts the others.
const PATHS_MAX: usize = 4;

/// All power losses of a run in one line: ``6 power losses, of which 4 lost data and 1 tore a write: `log`, `meta` ``. `None` if there were none.
pub fn summary(results: &Results) -> Option<String> {
    let losses: Vec<_> =
        results.faults.iter().flat_map(|fault| &fault.losses).map(|of_node| &of_node.loss).collect();
    let all = match losses.len() {
        0 => return None,
        1 => "1 power loss".to_owned(),
        count => format!("{count} power losses"),
    };
    let harmful = losses.iter().filter(|loss| !loss.is_empty());
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    for loss in harmful.clone() {
        for path in loss.files.iter().map(|file| &file.path).chain(loss.names.iter().map(|name| &name.path)) {
            *counts.entry(path).or_default() += 1;
        }
    }
    if counts.is_empty() {
        return Some(format!("{all}, in which nothing was lost"));
    }
    let mut counts = Vec::from_iter(counts);
    counts.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
    let mut paths: Vec<String> =
        counts.iter().take(PATHS_MAX).map(|(path, _)| format!("`{}`", plain(path))).collect();
    if PATHS_MAX < counts.len() {
        paths.push(format!("and {} more", counts.len() - PATHS_MAX));
    }
    let torn = losses.iter().filter(|loss| loss.files.iter().any(|file| !file.torn.is_empty())).count();
    let torn = if torn == 0 { "none".to_owned() } else { torn.to_string() };
    Some(format!(
        "{all}, of which {} lost data and {torn} tore a write: {}",
        harmful.count(),
        paths.join(", ")
    ))
}

/// What `fault` did to the disk of each of its nodes.
pub(crate) fn stories(fault: &FaultRecord) -> impl Iterator<Item = LossStory> {
    let at = if fault.ends_with_power_loss() { fault.end() } else { fault.begin() };
    fault.losses.iter().map(move |of_node| LossStory {
        node: of_node.node.to_string(),
        at,
        sentences: of_node.loss.sentences().iter().map(|sentence| plain(sentence)).collect(),
        before_recovery: of_node.before_recovery.clone(),
    })
}
