//! The lists of mutations with which `duel` tests the checkers' tests. Each entry of a list in `mutants` has a description, a file, the
//! original text, and the mutated text.

use std::path::{Path, PathBuf};

/// A deliberate bug.
pub(crate) struct Mutation {
    pub(crate) description: String,
    /// Relative to the crate.
    pub(crate) file: PathBuf,
    pub(crate) original: String,
    pub(crate) mutated: String,
}

/// The mutations of `checker` in the crate at `root`.
pub(crate) fn all(root: &Path, checker: &str) -> Vec<Mutation> {
    let list = root.join(format!("mutants/{checker}.txt"));
    let text = std::fs::read_to_string(list).expect("the list is readable");
    text.split("\n====\n").map(Mutation::parse).collect()
}

impl Mutation {
    fn parse(entry: &str) -> Self {
        let parts: Vec<&str> = entry.trim_matches('\n').split("\n----\n").collect();
        let [head, original, mutated] = parts[..] else { panic!("an entry has three parts: {entry}") };
        let (description, file) =
            head.split_once('\n').expect("an entry starts with a description and a file");
        Self {
            description: description.to_owned(),
            file: file.into(),
            original: original.to_owned(),
            mutated: mutated.to_owned(),
        }
    }

    /// `source` with `replacement` in place of the original text.
    ///
    /// # Panics
    /// When the original text does not occur exactly once, because an outdated list proves nothing.
    pub(crate) fn replace(&self, source: &str, replacement: &str) -> String {
        assert_eq!(source.matches(&self.original).count(), 1, "outdated: {}", self.description);
        source.replacen(&self.original, replacement, 1)
    }
}

#[test]
fn every_mutation_still_applies() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    for checker in ["linearizability", "transactions"] {
        let all = all(root, checker);
        assert!(20 <= all.len(), "{checker} has only {} mutations", all.len());
        for mutation in all {
            let source = std::fs::read_to_string(root.join(&mutation.file)).expect("the file exists");
            assert_ne!(mutation.replace(&source, &mutation.mutated), source, "{}", mutation.description);
        }
    }
}
