//! Writes the manifest that `tribunal init` puts beside a Compose file: every assumption, for the user to correct.

use std::fmt::Write;

use toml::Value;

use super::draft::{Draft, toml_key};
use super::{known_servers, test_service};

const UNKNOWN_SERVER: &str = "\
# Test templates in the images need no client, and neither does a service that runs your tests:
# test-service = \"tests\"
# For the other workloads, name a client (tribunal help clients):
# client = { protocol = \"redis\", port = 6379 }
# client = \"python3 client.py {ip}\"
# For --nemesis primaries, say how to find the primary:
# primary = { gained = \"became leader\", lost = \"became follower\" }
";

pub(super) fn text(compose_file: &str, draft: &Draft) -> String {
    let main = draft.system.text("main").unwrap_or_default();
    let mut text = format!(
        "# What tribunal needs beyond the Compose file: tribunal help compose\ncompose = {}\n\n",
        Value::from(compose_file)
    );
    let _ = writeln!(
        text,
        "# The role under test. It gets most faults, and clients talk to its nodes.\nmain = {}",
        Value::from(main)
    );
    text.push_str(&workload(draft, main));
    text.push_str("\n# Services with the same role are peers.\n[services]\n");
    for service in &draft.services {
        let faults =
            service.keys.get("faults").map(|faults| format!(", faults = {faults}")).unwrap_or_default();
        let _ = writeln!(
            text,
            "{} = {{ role = {}{faults} }}",
            toml_key(&service.name),
            Value::from(service.role())
        );
    }
    text
}

/// The lines that name the test services, or a client. They have no password, because this file is committed.
fn workload(draft: &Draft, main: &str) -> String {
    let tests = draft.services.iter().filter(|service| service.keys.text("lifetime") == Some("test"));
    let tests = Vec::from_iter(tests.map(|service| service.name.as_str()));
    if !tests.is_empty() {
        let names = if let [only] = tests[..] { Value::from(only) } else { tests.into() };
        return format!(
            "# The command of this service is the workload. It runs repeatedly.\n{} = {names}\n",
            test_service::KEY
        );
    }
    if draft.system.has("client") {
        return String::new();
    }
    let server = draft.services.iter().find(|service| service.role() == main);
    match server.zip(server.and_then(known_servers::of)) {
        Some((server, known)) => {
            format!("client = {{ protocol = \"{}\" }}\n{}", known.protocol, known.keys_for(server))
        }
        None => UNKNOWN_SERVER.to_owned(),
    }
}
