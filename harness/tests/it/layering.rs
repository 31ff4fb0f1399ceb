//! Checks which crate imports which, and that every public item of a stable API is documented.

use std::fs;
use std::path::{Path, PathBuf};

use crate::files::ending_in;

/// The crates that need no process of a node and compile in one configuration on any Unix, with their directories. Each may import those
/// before it.
const PURE: &[(&str, &str)] = &[
    ("histories", "histories"),
    ("replication", "systems/replication"),
    ("nemesis_policy", "nemesis/policy"),
    ("secrets", "harness/decoders/secrets"),
    ("record", "harness/record"),
    ("report", "harness/report"),
    ("contract", "harness/contract"),
    ("simulator", "harness/worlds/simulator"),
    ("engine", "harness/engine"),
    ("build_info", "harness/build-info"),
];

/// The other crates, their directories, and what they may import beside the pure ones.
const OTHERS: &[(&str, &str, &str)] = &[
    ("buggy_raft", "harness/support/buggy-raft", ""),
    ("binaries", "harness/decoders/binaries", ""),
    ("calls", "nemesis/calls", ""),
    ("clocks", "nemesis/clocks", "calls"),
    ("disks", "nemesis/disks", "calls"),
    ("procsim", "harness/worlds/procsim", "binaries calls clocks disks"),
    ("nemesis", "nemesis", "calls clocks disks"),
    ("replica_server", "systems/server", ""),
    ("systems", "systems", ""),
    ("oracles", "harness/builtin/oracles", "systems"),
    ("explorer", "harness/builtin/explorer", "systems oracles"),
    ("traffic", "harness/decoders/traffic", ""),
    ("processes", "harness/worlds/processes", "disks nemesis traffic"),
    ("traced", "harness/worlds/traced", "procsim nemesis processes traffic"),
    ("real_world", "harness/worlds/real", "replica_server nemesis processes traced traffic"),
    ("foreign", "harness/foreign", "binaries replica_server nemesis traffic"),
    ("adapters", "harness/builtin/adapters", "systems oracles real_world"),
    ("trials", "harness/trials", "replica_server nemesis processes traced real_world foreign adapters"),
    ("crash_test", "harness/crash-test", "calls disks nemesis"),
    ("campaign", "harness/campaign", "binaries processes trials"),
    (
        "tribunal",
        "harness",
        "replica_server systems nemesis processes traced real_world foreign trials campaign crash_test",
    ),
    ("tribunal_test", "harness/embedding", "real_world tribunal"),
];

/// Crates that know less than their place would allow, and the only pure crates that they import.
const RESTRICTED: &[(&str, &str)] = &[
    ("replication", ""),
    ("nemesis_policy", "replication"),
    ("buggy_raft", ""),
    ("binaries", ""),
    ("calls", ""),
    ("clocks", "nemesis_policy"),
    ("disks", "nemesis_policy"),
    ("procsim", "nemesis_policy"),
    ("nemesis", "nemesis_policy replication secrets"),
    ("replica_server", "replication"),
    ("systems", "replication"),
];

/// The name and the directory of every crate.
fn crates() -> impl Iterator<Item = (&'static str, &'static str)> {
    PURE.iter().copied().chain(OTHERS.iter().map(|(name, directory, _)| (*name, *directory)))
}

fn may_import(name: &str, other: &str) -> bool {
    let lists = |list: &str| list.split(' ').any(|listed| listed == other);
    let position = |wanted: &str| PURE.iter().position(|(pure, _)| *pure == wanted);
    let Some(other_position) = position(other) else {
        return OTHERS.iter().any(|(listed, _, allowed)| *listed == name && lists(allowed));
    };
    match RESTRICTED.iter().find(|(restricted, _)| *restricted == name) {
        Some((_, allowed)) => lists(allowed),
        None => position(name).is_none_or(|own_position| other_position < own_position),
    }
}

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("harness is a directory of the project").to_owned()
}

/// The source files of the crate in `directory`, each with its text.
fn texts(directory: &str) -> Vec<(PathBuf, String)> {
    let read = |path: PathBuf| (path.clone(), fs::read_to_string(path).expect("a source file is text"));
    let texts: Vec<_> = ending_in("rs", &root().join(directory).join("src")).map(read).collect();
    assert!(!texts.is_empty(), "{directory} has no sources");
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
fn each_crate_depends_only_on_the_crates_below_it() {
    for (name, directory) in crates() {
        let manifest = manifest(directory);
        let targets =
            manifest.get("target").and_then(toml::Value::as_table).into_iter().flat_map(|all| all.values());
        let tables =
            targets.filter_map(|target| target.get("dependencies")).chain(manifest.get("dependencies"));
        for dependency in tables.flat_map(|table| table.as_table().expect("dependencies are a table").keys())
        {
            let dependency = dependency.replace('-', "_");
            let is_ours = crates().any(|(ours, _)| ours == dependency);
            assert!(!is_ours || may_import(name, &dependency), "{name} depends on {dependency}");
        }
    }
}

#[test]
fn no_crate_is_inside_another_below_the_top_directories() {
    for (outer, outer_directory) in crates().filter(|(_, directory)| directory.contains('/')) {
        for (inner, directory) in crates() {
            assert!(!directory.starts_with(&format!("{outer_directory}/")), "{inner} is inside {outer}");
        }
    }
}

fn manifest(directory: &str) -> toml::Table {
    let text = fs::read_to_string(root().join(directory).join("Cargo.toml")).expect("a crate has a manifest");
    text.parse().expect("a manifest is TOML")
}

#[test]
fn the_unit_tests_of_every_crate_run_before_the_skipped_tests_are_counted() {
    for (name, directory) in crates() {
        let library = &manifest(directory)["lib"];
        assert_eq!(library.get("test"), None, "{name}");
        assert_eq!(library.get("doctest"), Some(&false.into()), "{name}");
        assert!(name < "wrap_up", "{name}");
    }
}

#[test]
fn no_code_depends_on_a_feature_for_processes() {
    for (_, directory) in crates() {
        for (path, text) in texts(directory) {
            assert!(!text.contains("feature = \"processes\""), "in {}", path.display());
        }
    }
}

#[test]
fn the_nemesis_knows_only_the_names_and_majorities_of_nodes() {
    let allowed = ["use replication::NodeId;", "use replication::{NodeId, quorum};"];
    for (path, text) in texts("nemesis").into_iter().chain(texts("nemesis/policy")) {
        for line in imports(&text, "replication") {
            assert!(allowed.contains(&line.as_str()), "{} has `{line}`", path.display());
        }
    }
}

/// Files that use a part of a system of ours without being its adapter or its oracle.
const GUESTS: [(&str, &str); 3] = [
    // The search of all interleavings has small adapters of its own.
    ("pb", "harness/builtin/explorer/src/explored.rs"),
    // The members of `rsm` agree on views with the ballots of `paxos`.
    ("paxos", "harness/builtin/oracles/src/rsm.rs"),
    // The Paxos log without clients has a command of its own.
    ("paxos", "harness/src/cli/instances.rs"),
];

/// So a further system needs an adapter and an oracle, and no change elsewhere.
#[test]
#[ignore = "long"]
fn only_its_adapter_and_its_oracle_know_a_system_of_ours() {
    for system in ["pb", "vr", "paxos", "rsm"] {
        for (_, directory) in crates().filter(|(name, ..)| *name != "systems") {
            for (path, text) in texts(directory) {
                let path = path.strip_prefix(root()).expect("it is in the project").display().to_string();
                let is_its_own = ["adapters", "oracles"].iter().any(|part| {
                    let file = path.strip_prefix(&format!("harness/builtin/{part}/src/{system}"));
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
    let manifest = manifest("harness/trials");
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
fn every_public_item_of_a_stable_api_is_documented() {
    for directory in ["histories", "harness/embedding"] {
        for (path, text) in texts(directory) {
            assert_eq!(undocumented(&text), Vec::<String>::new(), "in {}", path.display());
        }
    }
    assert_eq!(
        undocumented("/// Documented.\n#[must_use]\npub fn a() {}\n\npub struct B;\n"),
        ["pub struct B;"]
    );
}
