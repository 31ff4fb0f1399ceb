//! The references of commands and keys are generated from the program, and the schemas have the keys that it reads.
//!
//! With `TRIBUNAL_UPDATE_DOCS=1`, these tests write the references.

use std::collections::BTreeSet;
use std::path::Path;

use clap::{Arg, Command, CommandFactory};
use serde_json::{Value, json};
use trials::Settings;
use tribunal::cli::Cli;

use crate::home::Home;

/// Replaces all of `page` from its first section on.
fn check_page(page: &str, sections: &str) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/reference").join(page);
    let actual = fs_err::read_to_string(&path).expect("the page exists");
    let expected = format!("{}{sections}", actual.split("\n## ").next().unwrap_or_default());
    if std::env::var_os("TRIBUNAL_UPDATE_DOCS").is_some() {
        fs_err::write(path, expected).expect("the page can be written");
    } else {
        assert!(actual == expected, "{page} is out of date; run this test with TRIBUNAL_UPDATE_DOCS=1");
    }
}

fn cell(text: &str) -> String {
    text.replace('|', "\\|").replace('<', "\\<").replace('\n', " ")
}

#[test]
#[cfg_attr(
    not(all(target_os = "linux", target_arch = "x86_64")),
    ignore = "this platform lacks some commands"
)]
fn the_reference_of_commands_is_current() {
    let help = Home::new().run("--help").out;
    let sections = groups_of_commands(&help) + &sections_of_commands(&Cli::command(), "tribunal");
    check_page("commands.md", &sections);
}

/// A table of the groups in which `help` lists the commands.
fn groups_of_commands(help: &str) -> String {
    let program = Cli::command();
    let mut text = "\n## Overview\n\n| group | commands |\n|---|---|\n".to_owned();
    for (title, lines) in help.split("\n\n").filter_map(|paragraph| paragraph.split_once(":\n")) {
        // The further lines of a description are indented more deeply.
        let names = lines.lines().filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
        let names = names.filter(|name| program.find_subcommand(name).is_some());
        let links = Vec::from_iter(names.map(|name| format!("[`{name}`](#tribunal-{name})")));
        if !links.is_empty() {
            text += &format!("| {title} | {} |\n", links.join(", "));
        }
    }
    for command in program.get_subcommands().filter(|command| !command.is_hide_set()) {
        assert!(text.contains(&format!("[`{command}`]")), "{command} is in no group:\n{help}");
    }
    text
}

fn sections_of_commands(parent: &Command, prefix: &str) -> String {
    let mut text = String::new();
    for command in parent.get_subcommands().filter(|command| !command.is_hide_set()) {
        let name = format!("{prefix} {command}");
        text += &format!("\n## {name}\n\n{}.\n", command.get_about().expect("each command is explained"));
        text += &examples(command);
        let mut options = Vec::from_iter(command.get_arguments().filter(|option| !option.is_hide_set()));
        options.sort_by_key(|option| option.get_long());
        if !options.is_empty() {
            text += "\n| argument | meaning |\n|---|---|\n";
        }
        text.extend(options.into_iter().map(row_of_option));
        text += &sections_of_commands(command, &name);
    }
    text
}

/// The examples at the end of the help of `command`, as a code block.
fn examples(command: &Command) -> String {
    let help = command.get_after_help().map(ToString::to_string).unwrap_or_default();
    let Some((_, rest)) = help.split_once("Example") else { return String::new() };
    let paragraph = rest.split("\n\n").next().unwrap_or_default().trim_start_matches(['s', ':']);
    let lines = Vec::from_iter(paragraph.trim().lines().map(str::trim));
    format!("\n```sh\n{}\n```\n", lines.join("\n"))
}

fn row_of_option(option: &Arg) -> String {
    let mut words = Vec::from_iter(option.get_short().map(|short| format!("-{short},")));
    words.extend(option.get_long().map(|long| format!("--{long}")));
    let mut meaning = option.get_help().expect("each option is explained").to_string();
    if option.get_action().takes_values() {
        words.extend(option.get_value_names().into_iter().flatten().map(ToString::to_string));
        let values = option.get_possible_values();
        let values =
            Vec::from_iter(values.iter().filter(|value| !value.is_hide_set()).map(|value| value.get_name()));
        if !values.is_empty() {
            meaning += &format!(" [one of: {}]", values.join(", "));
        }
        if let [default] = option.get_default_values()
            && !option.is_hide_default_value_set()
        {
            meaning += &format!(" [default: {}]", default.display());
        }
    }
    format!("| `{}` | {} |\n", words.join(" ").replace('|', "\\|"), cell(&meaning))
}

#[test]
fn the_reference_of_manifest_keys_is_current() {
    let schema = Home::new().run("help schema").json();
    let section = |(title, pointer): (&str, &str)| {
        section_of_keys(title, schema.pointer(pointer).expect("the schema has it"))
    };
    let sections = [
        ("The manifest", ""),
        ("A service", "/$defs/service"),
        ("A probe", "/$defs/probe"),
        ("The login of a built-in client", "/$defs/login"),
        ("A built-in client", "/$defs/client"),
        ("An operation of the HTTP client", "/$defs/operation"),
    ];
    check_page("manifest-keys.md", &sections.map(section).concat());
}

#[test]
fn the_reference_of_the_keys_of_other_files_is_current() {
    let section = |kind: &str| {
        section_of_keys(&format!("A {kind} file"), &Home::new().run(&format!("help schema {kind}")).json())
    };
    check_page("file-keys.md", &["campaign", "workload", "schedule"].map(section).concat());
}

fn section_of_keys(title: &str, schema: &Value) -> String {
    let mut rows = Vec::from_iter(rows_of_keys(schema, ""));
    // A table comes before its keys.
    rows.sort_by_key(|row| row.replace('`', ""));
    format!("\n## {title}\n\n| key | meaning |\n|---|---|\n{}", String::from_iter(rows))
}

/// A row for each key of `schema` and of the tables within it. A service shares most keys with the manifest, where they are described.
fn rows_of_keys(schema: &Value, prefix: &str) -> BTreeSet<String> {
    let mut rows = BTreeSet::new();
    if !schema.is_object() {
        return rows;
    }
    for (key, value) in schema["properties"].as_object().into_iter().flatten() {
        let is_shared = value["$ref"].as_str().is_some_and(|target| target.starts_with("#/properties/"));
        let description = value["description"].as_str().or(is_shared.then_some("As in the manifest."));
        let mut meaning = Vec::from_iter(description.map(cell));
        meaning.extend(
            value.get("enum").map(|values| format!("One of `{}`.", values.to_string().replace(',', ", "))),
        );
        meaning.extend(value.get("default").map(|default| format!("Default: `{default}`.")));
        assert!(!meaning.is_empty(), "the schema does not describe {prefix}{key}");
        rows.insert(format!("| `{prefix}{key}` | {} |\n", meaning.join(" ")));
        rows.extend(rows_of_keys(value, &format!("{prefix}{key}.")));
    }
    let alternatives = schema["oneOf"].as_array().into_iter().flatten();
    rows.extend(alternatives.chain([&schema["items"]]).flat_map(|inner| rows_of_keys(inner, prefix)));
    rows.extend(rows_of_keys(&schema["additionalProperties"], &format!("{prefix}NAME.")));
    rows
}

fn keys_of_schema(kind: &str, list: Option<&str>) -> BTreeSet<String> {
    let schema = Home::new().run(&format!("help schema {kind}")).json();
    let table = list.map_or(&schema, |list| &schema["properties"][list]["items"]);
    table["properties"].as_object().expect("it is a table").keys().cloned().collect()
}

/// The error for an unknown key lists the known ones.
#[test]
fn the_schemas_have_the_keys_that_the_program_reads() {
    let files: [(&str, &str, &[&str]); 3] = [
        ("campaign", "campaign", &["canaries", "known"]),
        ("workload", "run pb --world sim --workload", &["rules"]),
        ("schedule", "run pb --world sim -w append --schedule", &["fault", "branch"]),
    ];
    for (kind, command, lists) in files {
        for list in lists.iter().copied().map(Some).chain([None]) {
            let text = list.map(|list| format!("[[{list}]]\n")).unwrap_or_default() + "qqqqqq = 1";
            let error = Home::with(&[("f.toml", &text)]).run(&format!("{command} f.toml")).err;
            let known = error.split('`').skip(1).step_by(2).filter(|key| *key != "qqqqqq");
            assert_eq!(keys_of_schema(kind, list), known.map(str::to_owned).collect(), "{error}");
        }
    }
    let of_cells = keys_of_schema("campaign", Some("cells"));
    for option in json!(Settings::default()).as_object().unwrap().keys() {
        assert!(of_cells.contains(option) || option == "seed", "{option}");
    }
}
