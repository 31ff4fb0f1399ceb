//! Bugs to plant in a copy of the judge. `mutants/planted.txt` lists them: a description, the file, an expression, and the one that replaces
//! it. `isolation-duel mutants` checks that the tests find each.

use std::path::{Path, PathBuf};

/// A bug to plant.
pub(crate) struct Planted {
    pub(crate) what: String,
    /// The file, relative to the crate.
    pub(crate) file: PathBuf,
    right: String,
    wrong: String,
}

/// All bugs in the list of the crate in `folder`.
pub(crate) fn all(folder: &Path) -> Vec<Planted> {
    let text = std::fs::read_to_string(folder.join("mutants/planted.txt")).expect("the list is readable");
    text.split("\n====\n").map(Planted::read).collect()
}

impl Planted {
    fn read(block: &str) -> Self {
        let parts: Vec<&str> = block.trim_matches('\n').split("\n----\n").collect();
        let [head, right, wrong] = parts[..] else { panic!("neither what, right and wrong: {block}") };
        let (what, file) = head.split_once('\n').expect("a line that says what, and one with the file");
        Self { what: what.to_owned(), file: file.into(), right: right.to_owned(), wrong: wrong.to_owned() }
    }

    /// The `source` of its file with the bug in it, if `condition` holds when the program runs.
    ///
    /// # Panics
    /// When the expression is not there exactly once: an outdated list proves nothing.
    pub(crate) fn plant(&self, source: &str, condition: &str) -> String {
        let Self { what, right, wrong, .. } = self;
        assert_eq!(source.matches(right).count(), 1, "stale: {what}");
        source.replacen(right, &format!("(if {condition} {{ {wrong} }} else {{ {right} }})"), 1)
    }
}

/// Checks only that the expression exists. `isolation-duel mutants` checks that the tests find each bug.
#[test]
fn the_text_of_every_planted_bug_is_in_the_code() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR"));
    let all = all(folder);
    assert!(20 <= all.len(), "only {} bugs are planted", all.len());
    for planted in all {
        let source = std::fs::read_to_string(folder.join(&planted.file)).expect("the file is there");
        assert_ne!(planted.plant(&source, "true"), source, "{}", planted.what);
    }
}
