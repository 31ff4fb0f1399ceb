//! Finds the services whose command is a test suite, and so the workload.

use std::collections::BTreeSet;

use contract::user_file::ManifestError;
use nemesis_policy::UnknownName;
use toml::Value;

use super::extension::{self, Extension};
use super::yaml::{Entry, Node};

/// The key that names them.
pub(super) const KEY: &str = "test-service";

/// With one of these keys, the user has chosen another workload.
const OF_OTHER_WORKLOADS: [&str; 5] = ["client", "tests", "templates", "only-templates", "setup-complete"];

/// Programs that only run tests.
const RUNNERS: [&str; 14] = [
    "pytest",
    "py.test",
    "unittest",
    "tox",
    "behave",
    "jest",
    "vitest",
    "mocha",
    "rspec",
    "phpunit",
    "gotestsum",
    "ginkgo",
    "bats",
    "newman",
];

/// Programs that do so with the argument `test`.
const BUILD_TOOLS: [&str; 15] = [
    "go",
    "cargo",
    "npm",
    "yarn",
    "pnpm",
    "mvn",
    "mvnw",
    "gradle",
    "gradlew",
    "dotnet",
    "mix",
    "make",
    "rails",
    "manage.py",
    "playwright",
];

/// Words in the name of a service that runs tests.
const NAMES: [&str; 5] = ["test", "tests", "tester", "e2e", "sut"];

#[derive(Default)]
pub(super) struct TestServices {
    pub(super) names: BTreeSet<String>,
    /// Says that they were guessed.
    pub(super) note: Option<String>,
}

/// Those that the `extensions` name. If they name no workload, those that look like a test suite.
pub(super) fn choose<'a>(
    services: &[Entry],
    extensions: impl Iterator<Item = &'a Extension>,
) -> Result<TestServices, ManifestError> {
    let extensions = Vec::from_iter(extensions);
    let of_system = || extensions.iter().flat_map(|extension| &extension.keys);
    if let Some(key) = of_system().rfind(|key| key.name == KEY) {
        let values = key.value.as_array().map_or(std::slice::from_ref(&key.value), Vec::as_slice);
        let names =
            values.iter().map(|value| known_name(value, services).map_err(|reason| key.origin.error(reason)));
        return Ok(TestServices { names: names.collect::<Result<_, _>>()?, note: None });
    }
    let of_sections =
        extensions.iter().flat_map(|extension| &extension.sections).flat_map(|section| &section.keys);
    let names_workload = |service: &Entry| {
        service
            .node
            .get(extension::KEY)
            .is_some_and(|keys| OF_OTHER_WORKLOADS.iter().any(|key| keys.get(key).is_some()))
    };
    if of_system().chain(of_sections).any(|key| OF_OTHER_WORKLOADS.contains(&key.name.as_str()))
        || services.iter().any(names_workload)
    {
        return Ok(TestServices::default());
    }
    let dependencies =
        services.iter().flat_map(|service| service.node.entries_of("depends_on").unwrap_or_default());
    let needed: BTreeSet<&str> = dependencies.map(|dependency| dependency.key.as_str()).collect();
    let suites =
        services.iter().filter(|service| !needed.contains(service.key.as_str()) && is_test_suite(service));
    let names = Vec::from_iter(suites.map(|service| service.key.clone()));
    if names.is_empty() || names.len() == services.len() {
        return Ok(TestServices::default());
    }
    let note =
        format!("the workload is the command of {}; `{KEY}` names another service", names.join(" and of "));
    Ok(TestServices { names: names.into_iter().collect(), note: Some(note) })
}

fn known_name(value: &Value, services: &[Entry]) -> Result<String, String> {
    let name =
        value.as_str().ok_or_else(|| format!("`{KEY}` is the name of a service, or a list of names"))?;
    let known = services.iter().map(|service| service.key.as_str());
    if known.clone().any(|known| known == name) {
        Ok(name.to_owned())
    } else {
        Err(UnknownName::new("service", name, known).to_string())
    }
}

fn is_test_suite(Entry { key: name, node: service, .. }: &Entry) -> bool {
    let parts =
        ["entrypoint", "command"].into_iter().filter_map(|key| service.get(key)).flat_map(Node::one_or_more);
    let command = Vec::from_iter(parts.filter_map(|part| part.text().ok())).join(" ");
    let words = command.split([' ', '\n', '"', '\'', ';']);
    let words = Vec::from_iter(words.filter_map(|word| word.rsplit('/').next()));
    let has_any = |programs: &[&str]| words.iter().any(|word| programs.contains(word));
    let serves = service.get("ports").is_some() || service.get("expose").is_some();
    if has_any(&RUNNERS) || has_any(&BUILD_TOOLS) && words.contains(&"test") && !serves {
        return true;
    }
    let is_called_so = name.to_lowercase().split(['-', '_', '.']).any(|word| NAMES.contains(&word));
    let uses_others = service.get("depends_on").is_some() || service.get("links").is_some();
    let only_waits = matches!(words[..], ["sleep", _] | ["tail", ..]) || has_any(&["infinity"]);
    is_called_so && uses_others && !serves && !only_waits
}
