//! Checks that public functions fail with error types, not with strings. Clippy has no lint for that.

use std::fs;
use std::path::Path;

use crate::files::ending_in;

/// The public functions and conversions in `source` whose error is a `String`.
fn string_errors(source: &str) -> Vec<String> {
    let starts = ["pub fn ", "pub const fn ", "pub async fn ", "type Err"];
    let items = starts.into_iter().flat_map(|start| source.match_indices(start)).map(|(at, _)| {
        let head = source[at..].split_inclusive('\n').scan(false, |has_ended, line| {
            let is_in_head = !*has_ended;
            *has_ended = line.contains(" {") || line.trim_end().ends_with(';');
            is_in_head.then_some(line.trim())
        });
        head.collect::<String>()
    });
    let returns_string = |head: &String| {
        let result = head.rsplit_once("-> ").map_or("", |(_, result)| result);
        result.starts_with("Result<") && result.contains(", String> {") || head.ends_with("= String;")
    };
    items.filter(returns_string).collect()
}

#[test]
#[ignore = "long"]
fn no_public_function_returns_a_string_as_its_error() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    for directory in ["harness", "histories", "nemesis", "systems"] {
        let directory = root.join(directory);
        let sources = ending_in("rs", &directory);
        for path in sources.filter(|path| path.iter().any(|part| part == "src")) {
            let found = string_errors(&fs::read_to_string(&path).expect("a source file is text"));
            assert_eq!(found, Vec::<String>::new(), "in {}", path.display());
        }
    }
}

#[test]
fn string_errors_are_recognised() {
    let check = |source: &str, expected: usize| assert_eq!(string_errors(source).len(), expected, "{source}");
    check("pub fn parse(\n    text: &str,\n) -> Result<u8, String> {\n", 1);
    check("impl FromStr for Peer {\n    type Err = String;\n", 1);
    check("pub fn read() -> Result<BTreeMap<u8, String>, ReadError> {\n", 0);
    check("pub fn name() -> String {\n}\nfn private() -> Result<u8, String> {\n", 0);
}
