//! Selects the history among the files of a directory or an archive, by their names.

use std::collections::BTreeMap;

/// The names of histories, the best first.
const NAMES: [&str; 6] =
    ["journal.jsonl", "history.edn", "history.jsonl", "history.json", "history.txt", "jepsen.log"];

/// The number of names that stand for a whole run. The others hold less of it.
const WHOLE: usize = 2;

/// A single file with one of these ends may be a history, whatever its name.
const ENDS: [&str; 6] = [".edn", ".jsonl", ".ndjson", ".json", ".txt", ".log"];

/// Files with such an end that are not histories, of Jepsen and of people.
const OTHERS: [&str; 8] = [
    "results.edn",
    "results.json",
    "test.edn",
    "test.json",
    "summary.json",
    "README.txt",
    "readme.txt",
    "LICENSE.txt",
];

/// Directories in the directory of a run, with the histories of single keys or links to other runs.
const INNER: [&str; 3] = ["independent", "shrunk", "original"];

/// Links to the newest run, which an archive may contain as a copy.
const LINKS: [&str; 2] = ["latest", "current"];

/// Names in a sentence.
const SHOWN_MAX: usize = 4;

/// The selected file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Selected {
    pub(super) name: String,
    /// Why it was selected, if that is not obvious.
    pub(super) reason: Option<String>,
}

/// Selects the history among files with these names, which include their directories. They are in the directory or archive `location`.
///
/// # Errors
/// A sentence that says what was looked for, or names the histories if there are several.
pub(super) fn select(names: &[String], location: &str) -> Result<Selected, String> {
    let is_visible =
        |name: &&String| !name.split('/').any(|part| part.starts_with('.') || part == "__MACOSX");
    let visible: Vec<&str> = names.iter().filter(is_visible).map(String::as_str).collect();
    let mut runs: BTreeMap<&str, (usize, &str)> = BTreeMap::new();
    for name in &visible {
        let (directory, file) = name.rsplit_once('/').unwrap_or(("", name));
        if let Some(rank) = NAMES.iter().position(|known| *known == unpacked(file)) {
            let best = runs.entry(directory).or_insert((rank, name));
            *best = (rank, *name).min(*best);
        }
    }
    let is_in = |directory: &str, others: &[&str]| directory.split('/').any(|part| others.contains(&part));
    if runs.keys().any(|directory| !is_in(directory, &LINKS)) {
        runs.retain(|directory, _| !is_in(directory, &LINKS));
    }
    // A history hides those in the directories beside it.
    let is_top = |directory: &str| !parents(directory).any(|parent| runs.contains_key(parent));
    let hidden = runs.iter().find(|(directory, _)| !is_top(directory) && !is_in(directory, &INNER));
    let found: Vec<(usize, &str)> =
        runs.iter().filter(|(directory, _)| is_top(directory)).map(|(_, found)| *found).collect();
    match (&found[..], hidden) {
        ([], _) => single(&visible, location),
        ([(rank, name)], hidden) => {
            let other = hidden.map(|(_, (_, other))| format!("read, and not {other}"));
            let lack = || format!("read, because there is no {}", NAMES[..WHOLE].join(" or "));
            let reason = other.or_else(|| (WHOLE <= *rank).then(lack));
            Ok(Selected { name: (*name).to_owned(), reason })
        }
        (several, _) => Err(too_many(&several.iter().map(|(_, name)| *name).collect::<Vec<_>>(), location)),
    }
}

/// The directories around `directory`; the outermost one has an empty name.
fn parents(directory: &str) -> impl Iterator<Item = &str> {
    let named = directory.match_indices('/').map(|(end, _)| &directory[..end]);
    (!directory.is_empty()).then_some("").into_iter().chain(named)
}

/// Selects the only file that can be a history.
fn single(names: &[&str], location: &str) -> Result<Selected, String> {
    let file = |name: &str| unpacked(name.rsplit('/').next().unwrap_or(name)).to_owned();
    let can_be = |name: &&&str| {
        let file = file(name);
        ENDS.iter().any(|end| file.ends_with(end)) && !OTHERS.contains(&&*file)
    };
    match &names.iter().filter(can_be).copied().collect::<Vec<_>>()[..] {
        [name] => Ok(Selected { name: (*name).to_owned(), reason: None }),
        [] => Err(format!("there is no history, such as {}", NAMES.join(", "))),
        several => Err(too_many(several, location)),
    }
}

/// The name without the end that shows how the file is compressed.
fn unpacked(name: &str) -> &str {
    name.strip_suffix(".gz").unwrap_or(name)
}

fn too_many(names: &[&str], location: &str) -> String {
    let shown = names[..names.len().min(SHOWN_MAX)].join(", ");
    let more = if names.len() > SHOWN_MAX { ", .." } else { "" };
    let location = location.trim_end_matches('/');
    format!("there are {} histories, {shown}{more}; choose one like {location}/{}", names.len(), names[0])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(names: &[&str], expected: &str) {
        let names: Vec<String> = names.iter().map(|&name| name.to_owned()).collect();
        let actual = match select(&names, "runs/") {
            Ok(Selected { name, reason: None }) => name,
            Ok(Selected { name, reason: Some(reason) }) => format!("{name}: {reason}"),
            Err(problem) => problem,
        };
        assert_eq!(actual, expected, "{names:?}");
    }

    #[test]
    fn the_best_file_of_a_run_is_selected() {
        check(&["a/results.edn", "a/history.txt", "a/history.edn", "a/jepsen.log"], "a/history.edn");
        check(&["history.edn", "journal.jsonl", "shrunk/journal.jsonl"], "journal.jsonl");
        check(&["r/history.edn.gz", "r/independent/1/history.edn"], "r/history.edn.gz");
        check(&["latest/history.edn", "7/history.edn", "__MACOSX/7/._history.edn"], "7/history.edn");
        check(
            &["results.edn", "jepsen.log"],
            "jepsen.log: read, because there is no journal.jsonl or history.edn",
        );
        check(&["history.edn", "old/history.edn"], "history.edn: read, and not old/history.edn");
        check(&["etcd run 7.edn", "results.edn", "photo.png", ".DS_Store"], "etcd run 7.edn");
    }

    #[test]
    fn several_histories_are_named() {
        check(
            &["1/history.edn", "2/history.txt"],
            "there are 2 histories, 1/history.edn, 2/history.txt; choose one like runs/1/history.edn",
        );
        check(
            &["a.edn", "b.edn", "c.edn", "d.edn", "e.edn"],
            "there are 5 histories, a.edn, b.edn, c.edn, d.edn, ..; choose one like runs/a.edn",
        );
        check(
            &["photo.png"],
            "there is no history, such as journal.jsonl, history.edn, history.jsonl, history.json, history.txt, jepsen.log",
        );
    }
}
