//! Checks which crate imports which, and that every public item is documented.

use std::fs;
use std::path::{Path, PathBuf};

use crate::files::ending_in;

/// Each crate of the workspace, its directory, and the crates it may import.
const CRATES: &[(&str, &str, &str)] = &[
    ("histories", "histories", ""),
    ("isolation", "histories/isolation", "histories"),
    ("replication", "systems/replication", ""),
    ("systems", "systems", "replication"),
    ("buggy-raft", "harness/support/buggy-raft", ""),
    ("calls", "nemesis/calls", ""),
    ("clocks", "nemesis/clocks", "calls"),
    ("disks", "nemesis/disks", "calls"),
    ("procsim", "nemesis/procsim", "clocks disks"),
    ("nemesis", "nemesis", "replication calls clocks disks"),
    ("record", "harness/engine/record", "histories replication nemesis"),
    ("contract", "harness/engine/contract", "histories replication nemesis record"),
    ("oracles", "systems/testing/oracles", "histories systems contract"),
    ("explorer", "systems/testing/explorer", "histories systems contract oracles"),
    ("worlds", "harness/trials/worlds", "histories replication procsim nemesis contract"),
    ("foreign", "harness/foreign", "histories replication nemesis contract"),
    ("adapters", "systems/testing/adapters", "histories systems nemesis contract oracles worlds foreign"),
    ("report", "harness/engine/report", "histories record"),
    (
        "trials",
        "harness/trials",
        "histories isolation replication procsim nemesis record contract worlds foreign adapters report",
    ),
    ("crash-test", "harness/crash-test", "calls disks nemesis record report"),
    ("campaign", "harness/campaign", "histories record contract worlds report trials"),
    (
        "tribunal",
        "harness",
        "histories isolation replication systems nemesis record contract worlds foreign report trials campaign crash-test",
    ),
    (
        "tribunal-test",
        "harness/embedding",
        "histories replication nemesis record contract worlds foreign trials tribunal",
    ),
];

/// The crates that are not among the `allowed` ones.
fn forbidden(allowed: &str) -> impl Iterator<Item = &'static str> {
    CRATES.iter().map(|(name, ..)| *name).filter(|name| allowed.split(' ').all(|other| other != *name))
}

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("harness is a folder of the project").to_owned()
}

/// The source files of the crate in `folder`, each with its text.
fn texts(folder: &str) -> Vec<(PathBuf, String)> {
    let read = |path: PathBuf| (path.clone(), fs::read_to_string(path).expect("a source file is text"));
    let texts: Vec<_> = ending_in("rs", &root().join(folder).join("src")).map(read).collect();
    assert!(!texts.is_empty(), "{folder} has no sources");
    texts
}

/// Every line outside comments in which `name` is the first part of a path (`systems::`).
fn imports(text: &str, name: &str) -> Vec<String> {
    let head = format!("{name}::");
    let is_name = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'_' || byte == b':';
    let starts_path =
        |line: &&str| line.match_indices(&head).any(|(at, _)| at == 0 || !is_name(line.as_bytes()[at - 1]));
    let lines = text.lines().map(str::trim).filter(|line| !line.starts_with("//"));
    lines.filter(starts_path).map(str::to_owned).collect()
}

#[test]
fn each_crate_imports_only_the_crates_below_it() {
    for (name, folder, allowed) in CRATES {
        for (path, text) in texts(folder) {
            for other in forbidden(allowed).filter(|other| other != name) {
                assert_eq!(imports(&text, other), Vec::<String>::new(), "{} imports {other}", path.display());
            }
        }
    }
}

#[test]
fn each_crate_depends_only_on_the_crates_below_it() {
    for (name, folder, allowed) in CRATES {
        let manifest =
            fs::read_to_string(root().join(folder).join("Cargo.toml")).expect("a crate has a manifest");
        let manifest: toml::Table = manifest.parse().expect("a manifest is TOML");
        let dependencies = manifest["dependencies"].as_table().expect("dependencies are a table");
        for other in forbidden(allowed) {
            assert!(!dependencies.contains_key(other), "{name} depends on {other}");
        }
    }
}

#[test]
fn the_nemesis_knows_only_the_names_of_nodes() {
    for (path, text) in texts("nemesis") {
        for line in imports(&text, "replication") {
            assert_eq!(line, "use replication::NodeId;", "{} knows more than names", path.display());
        }
    }
}

/// Files that use a part of a system of ours without being its adapter or its oracle.
const GUESTS: [(&str, &str); 3] = [
    // The search of all interleavings has small adapters of its own.
    ("pb", "systems/testing/explorer/src/explored.rs"),
    // The members of `rsm` agree on views with the ballots of `paxos`.
    ("paxos", "systems/testing/oracles/src/rsm.rs"),
    // The Paxos log without clients has a command of its own.
    ("paxos", "harness/src/cli/instances.rs"),
];

/// So a further system needs an adapter and an oracle, and no change elsewhere.
#[test]
fn only_its_adapter_and_its_oracle_know_a_system_of_ours() {
    for system in ["pb", "vr", "paxos", "rsm"] {
        for (_, folder, _) in CRATES.iter().filter(|(name, ..)| *name != "systems") {
            for (path, text) in texts(folder) {
                let path = path.strip_prefix(root()).expect("it is in the project").display().to_string();
                let is_its_own = ["adapters", "oracles"].iter().any(|part| {
                    let file = path.strip_prefix(&format!("systems/testing/{part}/src/{system}"));
                    file.is_some_and(|rest| rest.starts_with(['.', '/']))
                });
                let (code, _) = text.split_once("#[cfg(test)]").unwrap_or((&text, ""));
                if !is_its_own && !GUESTS.contains(&(system, &path)) {
                    let known = imports(code, &format!("systems::{system}"));
                    assert_eq!(known, Vec::<String>::new(), "{path} knows {system}");
                }
            }
        }
    }
}

/// So the framework builds without them, and the program decides which systems there are.
#[test]
fn the_systems_of_this_project_are_optional_for_the_framework() {
    assert_eq!(files_with("adapters::builtin_systems"), ["builtin.rs"]);
    for (path, text) in texts("harness/trials").into_iter().filter(|(path, _)| !path.ends_with("builtin.rs"))
    {
        assert_eq!(imports(&text, "adapters"), Vec::<String>::new(), "in {}", path.display());
    }
    let manifest =
        fs::read_to_string(root().join("harness/trials/Cargo.toml")).expect("a crate has a manifest");
    let manifest: toml::Table = manifest.parse().expect("a manifest is TOML");
    assert_eq!(manifest["dependencies"]["adapters"]["optional"].as_bool(), Some(true));
}

#[test]
fn an_import_is_found_and_a_comment_is_not() {
    assert_eq!(imports("use histories::History;\n", "histories").len(), 1);
    assert_eq!(imports("    let x = systems::pb::View(1);\n", "systems").len(), 1);
    assert_eq!(imports("// systems::pb is elsewhere\nmod my_systems::x;\n", "systems").len(), 0);
}

/// Public items without a doc comment. Fields and variants need one only where their name does not say it all.
fn undocumented(text: &str) -> Vec<String> {
    let heads = ["fn", "const fn", "struct", "enum", "trait", "const", "static", "type"];
    let lines: Vec<&str> = text.lines().map(str::trim).collect();
    let is_item = |line: &str| {
        let item = line.strip_prefix("pub ").map(|rest| rest.strip_prefix("async ").unwrap_or(rest));
        item.is_some_and(|item| heads.iter().any(|head| item.starts_with(&format!("{head} "))))
    };
    let is_documented = |at: usize| {
        // There may be attributes between an item and its comment. In a macro, the comment is an attribute.
        let is_doc = |line: &str| line.starts_with("///") || line.starts_with("$(#[$");
        let ends_above = |line: &&&str| is_doc(line) || line.is_empty() || line.ends_with(['}', ';', '{']);
        lines[..at].iter().rev().find(ends_above).is_some_and(|line| is_doc(line))
    };
    (0..lines.len())
        .filter(|&at| is_item(lines[at]) && !is_documented(at))
        .map(|at| lines[at].to_owned())
        .collect()
}

#[test]
fn every_public_item_is_documented() {
    for (_, folder, _) in CRATES {
        for (path, text) in texts(folder) {
            assert_eq!(undocumented(&text), Vec::<String>::new(), "in {}", path.display());
        }
    }
    assert_eq!(
        undocumented("/// Documented.\n#[must_use]\npub fn a() {}\n\npub struct B;\n"),
        ["pub struct B;"]
    );
}

/// The names of the source files that have `word` outside of their tests.
fn files_with(word: &str) -> Vec<String> {
    let files = CRATES.iter().flat_map(|(_, folder, _)| texts(folder));
    let files = files.filter(|(_, text)| text.split("#[cfg(test)]").take(1).any(|code| code.contains(word)));
    files.filter_map(|(path, _)| Some(path.file_name()?.to_str()?.to_owned())).collect()
}

/// A second table would have to name every workload or anomaly, also those that nothing treats in a special way.
#[test]
fn a_workload_is_one_line_of_the_registry_and_an_anomaly_one_row() {
    assert_eq!(files_with("TxnRegister"), ["workload.rs"]);
    assert_eq!(files_with("::TxnRegister"), [""; 0]);
    assert_eq!(files_with("ViewChurn"), ["kind.rs", "view_changes.rs"], "its row, and its oracle");
}

#[test]
fn every_run_goes_through_the_runner() {
    assert_eq!(files_with("Interpreter::new("), ["runner.rs"]);
}
