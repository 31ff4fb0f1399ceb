//! Turns the `plan.json` of an earlier version into the present form.

use nemesis_policy::Selection;
use serde::de::Error as _;
use serde_json::{Error, Map, Value, json};
use trials::Settings;

use crate::search::policy::Policy;
use crate::search::untried::Feature;

pub(super) fn to_present(mut plan: Value) -> Result<Value, Error> {
    if let Some(policy) = plan.pointer_mut("/goals/policy") {
        remove_unknown_keys(policy, &json!(Policy::default()));
    }
    let cells = plan.pointer_mut("/goals/cells").and_then(Value::as_array_mut);
    cells.into_iter().flatten().filter_map(Value::as_object_mut).try_for_each(complete_cell)?;
    Ok(plan)
}

fn complete_cell(cell: &mut Map<String, Value>) -> Result<(), Error> {
    if !cell.contains_key("settings") {
        let mut options: Vec<String> = serde_json::from_value(cell.remove("options").unwrap_or_default())?;
        if let Some(at) = options.iter().position(|option| option == "--net") {
            options.drain(at..options.len().min(at + 2));
        }
        let settings = Settings::from_arguments(&options)
            .map_err(|error| Error::custom(format_args!("the options {options:?}: {}", error.kind())))?;
        cell.insert("settings".to_owned(), json!(settings));
    }
    let choices = cell.remove("choices").unwrap_or_default();
    if let Some(settings) = cell["settings"].as_object_mut() {
        // There is only one kind of network now.
        settings.remove("net");
        adopt_choices(settings, &choices);
    }
    if !cell.contains_key("feature") {
        cell.insert("feature".to_owned(), json!(Feature::Other(text(cell, "workload").to_owned())));
    }
    if cell.contains_key("search") {
        // `all` does not say which nemeses the system got.
        let faults = text(cell, if cell.contains_key("faults") { "faults" } else { "nemesis" });
        let named = Vec::from_iter(faults.split(',').filter(|name| name.trim() != Selection::ALL));
        cell.insert("faults".to_owned(), named.join(",").into());
    }
    Ok(())
}

/// The branches and the bursts of a cell were stored apart from its settings, and the file system among the names of its nemeses.
fn adopt_choices(settings: &mut Map<String, Value>, choices: &Value) {
    let nemesis = text(settings, "nemesis").to_owned();
    if let Some((names, file_system)) = nemesis.split_once(",file-system.") {
        settings.insert("nemesis".to_owned(), names.into());
        settings.insert("file-system".to_owned(), file_system.into());
    }
    if let Some(branching) = choices.get("branching") {
        settings.insert("branching".to_owned(), branching.clone());
    }
    if choices["load"] == "bursts" {
        settings.insert("bursts".to_owned(), true.into());
    }
}

fn text<'a>(cell: &'a Map<String, Value>, key: &str) -> &'a str {
    cell.get(key).and_then(Value::as_str).unwrap_or_default()
}

fn remove_unknown_keys(table: &mut Value, known: &Value) {
    let Some(table) = table.as_object_mut() else { return };
    table.retain(|key, _| known.get(key).is_some());
    for (key, value) in table {
        remove_unknown_keys(value, &known[key]);
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use serde::Deserialize;

    use super::*;
    use crate::plan::Cell;

    #[test]
    fn a_stored_policy_opens_although_one_of_its_rules_was_removed() {
        let stored = json!({ "rules": { "main-workload-first": true, "mix": false } });
        let plan = to_present(json!({"goals": {"policy": stored}})).unwrap();
        assert_eq!(
            Policy::deserialize(&plan["goals"]["policy"]).unwrap(),
            Policy::parse("rules.mix = false").unwrap()
        );
    }

    #[test]
    fn the_choices_and_the_file_system_of_an_older_cell_become_settings() {
        let settings = json!({"system": "kv.toml", "nemesis": "kill,power,file-system.xfs", "net": null});
        let stored = json!({"settings": settings, "choices": {"branching": "never", "load": "bursts"}});
        let plan = to_present(json!({"goals": {"cells": [stored]}})).unwrap();
        let settings = Settings::deserialize(&plan["goals"]["cells"][0]["settings"]).unwrap();
        let options = settings.arguments().join(" ");
        assert!(
            options.ends_with("kill,power --world real --file-system xfs --branching never --bursts"),
            "{options}"
        );
    }

    #[test]
    fn a_cell_of_an_earlier_version_has_its_settings_as_options() {
        let stored = json!({"system": "rsm", "workload": "lock", "nemesis": "kill", "world": "sim", "weight": 1.0, "runs": 2,
            "options": ["--system", "rsm", "--workload", "lock", "--nemesis", "kill", "--world", "sim", "--net", "tun", "--hold", "20ms"]});
        let plan = to_present(json!({"goals": {"cells": [stored]}})).unwrap();
        let cell = Cell::deserialize(&plan["goals"]["cells"][0]).unwrap();
        assert_eq!(cell.settings.hold, Some(Duration::from_millis(20)));
        assert_eq!(
            cell.command(7),
            "tribunal run --system rsm --workload lock --nemesis kill --world sim --hold 20ms --seed 7"
        );
    }
}
