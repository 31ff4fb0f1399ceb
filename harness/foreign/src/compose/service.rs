//! Turns the keys of a service in a Compose file into those of a manifest. Its volumes depend on other services, and come later.

use std::collections::{BTreeMap, BTreeSet};

use contract::user_file::ManifestError;
use nemesis_policy::UnknownName;
use toml::Table;

use super::draft::{Keys, Origin, ServiceDraft};
use super::health_check::{self, Waiting};
use super::project::Context;
use super::words::{self, Split};
use super::yaml::{Entry, Node, Value};
use super::{env_file, loader, network};

const CONVERTED: [&str; 32] = [
    "image",
    "command",
    "entrypoint",
    "environment",
    "env_file",
    "working_dir",
    "user",
    "group_add",
    "hostname",
    "container_name",
    "networks",
    "network_mode",
    "extra_hosts",
    "ports",
    "expose",
    "depends_on",
    "links",
    "healthcheck",
    "restart",
    "post_start",
    "stop_signal",
    "stdin_open",
    "tmpfs",
    "ulimits",
    "cap_add",
    "volumes",
    "secrets",
    "configs",
    "deploy",
    "scale",
    "profiles",
    "build",
];

/// These change nothing in a test. Every node has an init process, and the nemesis decides how long a node may take to stop.
const IGNORED: [&str; 12] = [
    "labels",
    "label_file",
    "annotations",
    "platform",
    "pull_policy",
    "pull_refresh_after",
    "init",
    "stop_grace_period",
    "logging",
    "attach",
    "develop",
    "shm_size",
];

/// A service runs without these, although it may notice the difference. So they get a note.
const WITHOUT_EFFECT: [&str; 27] = [
    "blkio_config",
    "cap_drop",
    "cgroup_parent",
    "cpu_count",
    "cpu_percent",
    "cpu_period",
    "cpu_quota",
    "cpu_shares",
    "cpus",
    "cpuset",
    "dns",
    "dns_opt",
    "dns_search",
    "domainname",
    "mac_address",
    "mem_limit",
    "mem_reservation",
    "mem_swappiness",
    "memswap_limit",
    "oom_kill_disable",
    "oom_score_adj",
    "pids_limit",
    "pre_stop",
    "read_only",
    "security_opt",
    "sysctls",
    "tty",
];

/// A service that asks for one of these mounts file systems or changes the kernel.
const REFUSED_CAPABILITIES: [&str; 3] = ["ALL", "SYS_ADMIN", "SYS_MODULE"];

/// What cannot be converted is added to the refusals of the `context`.
pub(super) fn convert(service: &Entry, context: &mut Context<'_>) -> ServiceDraft {
    let Entry { key: name, origin, node } = service;
    let mut keys = Keys::default();
    let mut results = vec![
        node.only_keys(&[&CONVERTED[..], &IGNORED, &WITHOUT_EFFECT].concat()),
        image(service, context).map(|image| keys.set("image", image, origin)),
    ];
    keys.set("placeholders", false, origin);
    for Entry { key, origin, .. } in node.entries().unwrap_or_default() {
        results.extend(node.get(key).map(|value| convert_key(key, value, origin, &mut keys, context)));
    }
    results.push(add_links(node, &mut keys, context));
    results.push(environment(node, &mut keys, context));
    context.refusals.extend(results.into_iter().filter_map(Result::err));
    if node.get("container_name").is_none() && !context.project.is_empty() {
        keys.push("aliases", format!("{}-{name}-{{number}}", context.project), origin);
    }
    ServiceDraft { name: name.clone(), origin: origin.clone(), keys }
}

/// Adds the keys that depend on what other services expect of this one. `tests` are the services whose command is the workload.
pub(super) fn complete(
    service: &mut ServiceDraft,
    node: &Node,
    tests: &BTreeSet<String>,
    context: &mut Context<'_>,
) {
    let ServiceDraft { name, origin, keys } = service;
    if tests.contains(name) {
        keys.set("lifetime", "test", origin);
        if node.get("post_start").is_some() {
            context.without_effect.insert(format!("the post_start of {name}"));
        }
        if let Ok(Some(2..)) = replicas(node) {
            context.without_effect.insert(format!("the replicas of {name}"));
        }
        return;
    }
    if let Ok(Some(count @ 2..)) = replicas(node) {
        keys.set("nodes", count, origin);
    }
    if context.jobs.contains(name) {
        keys.set("lifetime", "job", origin);
        return;
    }
    let waiting = if context.awaited.contains(name) { Waiting::OtherServices } else { Waiting::OnlyTheLoad };
    let of_image = Node::new(origin, Value::Null);
    let check = node.get("healthcheck").unwrap_or(&of_image);
    match health_check::convert(check, waiting) {
        Ok(toml::Value::Table(settings)) if settings.is_empty() => {}
        Ok(value) => keys.set("healthcheck", value, &check.origin),
        Err(error) => context.refusals.push(error),
    }
}

/// The number of containers, if the service states it.
pub(super) fn replicas(service: &Node) -> Result<Option<i64>, ManifestError> {
    let stated =
        service.get("deploy").and_then(|deploy| deploy.get("replicas")).or_else(|| service.get("scale"));
    let count = |node: &Node| {
        node.text()?.parse::<u32>().map_err(|_| node.origin.error("the number of replicas is a whole number"))
    };
    Ok(stated.map(count).transpose()?.map(i64::from))
}

fn image(Entry { key: name, origin, node }: &Entry, context: &Context<'_>) -> Result<String, ManifestError> {
    match (node.get("image"), node.get("build")) {
        (Some(image), _) => image.text(),
        // The name that `docker compose build` gives it.
        (None, Some(_)) => Ok(format!("{}-{}", context.project, name.to_lowercase())),
        (None, None) => Err(origin.error(format!("the service {name:?} has no `image`"))),
    }
}

fn convert_key(
    key: &str,
    value: &Node,
    origin: &Origin,
    keys: &mut Keys,
    context: &mut Context<'_>,
) -> Result<(), ManifestError> {
    match key {
        "command" => keys.set("run", command(value, context)?, origin),
        "entrypoint" => keys.set("entrypoint", command(value, context)?, origin),
        "working_dir" => keys.set("workdir", value.text()?, origin),
        "user" if value.text()?.is_empty() => {}
        "user" => keys.set("user", value.text()?, origin),
        "group_add" => keys.set("groups", value.texts()?, origin),
        "hostname" => keys.set("hostname", value.text()?, origin),
        "container_name" => keys.push("aliases", value.text()?, origin),
        "networks" => network::join(value, keys)?,
        "network_mode" => network::check_mode(value, context)?,
        "ports" | "expose" => network::add_ports(value, keys)?,
        "depends_on" => keys.set("after", dependencies(value, context)?, origin),
        "restart" => keys.set("restart", restart(value)?, origin),
        "deploy" => deploy(value, keys, context)?,
        "post_start" => post_start(value, keys, context)?,
        "stop_signal" => keys.set("stop-signal", value.text()?, origin),
        "stdin_open" if value.flag()? => keys.set("stdin-open", true, origin),
        "tmpfs" => tmpfs(value, keys)?,
        "ulimits" => ulimits(value, keys, context)?,
        "cap_add" => capabilities(value, context)?,
        _ if WITHOUT_EFFECT.contains(&key) && !matches!(value.value, Value::Bool(false)) => {
            context.without_effect.insert(key.to_owned());
        }
        _ => {}
    }
    Ok(())
}

/// The words of a list, or of a string.
fn command(node: &Node, context: &mut Context<'_>) -> Result<Vec<String>, ManifestError> {
    if let Value::List(_) = node.value {
        return node.texts();
    }
    let split = words::split(&node.text()?);
    let Split { words, stopped_at } = split
        .map_err(|reason| node.origin.error(format!("the command cannot be split into words: {reason}")))?;
    if let Some(operator) = stopped_at {
        let note = format!("as in Docker, no shell runs this command, and it ends before `{operator}`");
        context.notes.push(node.origin.note(note));
    }
    Ok(words)
}

/// The variables of `env_file`, and then those of `environment`. One without a value takes that of the project, or is unset.
fn environment(service: &Node, keys: &mut Keys, context: &mut Context<'_>) -> Result<(), ManifestError> {
    let mut stated = BTreeMap::new();
    let mut unset = Vec::new();
    for Entry { key: name, node, .. } in service.entries_of("environment")? {
        let value = if let Value::Null = node.value {
            context.variables.get(name).cloned()
        } else {
            Some(node.text()?)
        };
        match value {
            Some(value) => drop(stated.insert(name.clone(), value)),
            None => unset.push(name.clone()),
        }
    }
    let mut values = BTreeMap::new();
    for file in service.items_of("env_file")? {
        let mut path = file;
        if let Value::Map(_) = file.value {
            file.only_keys(&["path", "required"])?;
            path = file.required("path")?;
        }
        let path = loader::path(path)?;
        if path.is_file() {
            context
                .variables
                .with_defaults(stated.clone(), |variables| env_file::read(&path, variables, &mut values))?;
        } else if file.get("required").map_or(Ok(true), Node::flag)? {
            return Err(file.origin.error(format!("there is no file {}", path.display())));
        }
    }
    values.retain(|name, _| !unset.contains(name));
    values.extend(stated);
    let origin = &service.get("environment").unwrap_or(service).origin;
    if !values.is_empty() {
        keys.set("env", values, origin);
    }
    if !unset.is_empty() {
        unset.sort();
        keys.set("unset-env", unset, origin);
    }
    Ok(())
}

/// The stage that each service must reach first.
fn dependencies(node: &Node, context: &mut Context<'_>) -> Result<Table, ManifestError> {
    let mut stages = Table::new();
    for Entry { key: name, origin, node: options } in node.entries()? {
        options.only_keys(&["condition", "required", "restart"])?;
        if !context.active.iter().any(|service| service.key == *name) {
            let service = context.root.get("services").and_then(|services| services.get(name));
            let has_no_replica = service.map(replicas).transpose()?.flatten() == Some(0);
            if !has_no_replica && options.get("required").map_or(Ok(true), Node::flag)? {
                let names = context.active.iter().map(|service| service.key.as_str());
                return Err(origin.error(UnknownName::new("service", name, names).to_string()));
            }
            continue;
        }
        let stage = match options.get("condition").map(Node::text).transpose()?.as_deref() {
            None | Some("service_started") => "started",
            Some("service_healthy") => {
                context.awaited.insert(name.clone());
                "ready"
            }
            Some("service_completed_successfully") => {
                context.jobs.insert(name.clone());
                "ready"
            }
            Some(other) => {
                let known = ["service_started", "service_healthy", "service_completed_successfully"];
                return Err(origin.error(UnknownName::new("condition", other, known).to_string()));
            }
        };
        stages.insert(name.clone(), stage.into());
    }
    Ok(stages)
}

/// Every service can reach all others, so a link orders the starts.
fn add_links(service: &Node, keys: &mut Keys, context: &Context<'_>) -> Result<(), ManifestError> {
    for link in service.items_of("links")? {
        let text = link.text()?;
        let name = text.split(':').next().unwrap_or_default();
        let names = context.active.iter().map(|service| service.key.as_str());
        if !names.clone().any(|known| known == name) {
            return Err(link.origin.error(UnknownName::new("service", name, names).to_string()));
        }
        let mut stages = keys.get("after").and_then(toml::Value::as_table).cloned().unwrap_or_default();
        stages.entry(name).or_insert("started".into());
        keys.set("after", stages, &link.origin);
    }
    Ok(())
}

/// The number of attempts in `on-failure:3` is not used.
fn restart(node: &Node) -> Result<&'static str, ManifestError> {
    let policy = node.text()?;
    match policy.split(':').next().unwrap_or_default() {
        "no" | "false" | "" => Ok("never"),
        "always" | "unless-stopped" => Ok("always"),
        "on-failure" => Ok("on-failure"),
        _ => {
            let known = ["no", "always", "unless-stopped", "on-failure"];
            Err(node.origin.error(UnknownName::new("restart policy", &policy, known).to_string()))
        }
    }
}

/// Most of its keys are for Swarm, and Compose ignores them too.
fn deploy(node: &Node, keys: &mut Keys, context: &mut Context<'_>) -> Result<(), ManifestError> {
    let for_swarm = ["mode", "labels", "placement", "update_config", "rollback_config", "endpoint_mode"];
    node.only_keys(&[&["replicas", "resources", "restart_policy"][..], &for_swarm].concat())?;
    if let Some(policy) = node.get("restart_policy") {
        let restart = match policy.get("condition").map(Node::text).transpose()?.as_deref() {
            Some("none") => "never",
            Some("on-failure") => "on-failure",
            Some(_) | None => "always",
        };
        keys.set("restart", restart, &policy.origin);
    }
    let Some(resources) = node.get("resources") else { return Ok(()) };
    if let Some(devices) = resources.get("reservations").and_then(|reservations| reservations.get("devices"))
    {
        return Err(devices.origin.error("`devices` are not supported"));
    }
    context.without_effect.insert("deploy.resources".to_owned());
    Ok(())
}

fn capabilities(node: &Node, context: &mut Context<'_>) -> Result<(), ManifestError> {
    for item in node.items()? {
        let name = item.text()?.to_uppercase();
        if REFUSED_CAPABILITIES.contains(&name.trim_start_matches("CAP_")) {
            return Err(item.origin.error(format!("a node cannot have the capability {name}")));
        }
        context.without_effect.insert(format!("the capability {name}"));
    }
    Ok(())
}

/// One user owns all files of a node, so a hook needs no other.
fn post_start(node: &Node, keys: &mut Keys, context: &mut Context<'_>) -> Result<(), ManifestError> {
    for hook in node.items()? {
        hook.only_keys(&["command", "user"])?;
        keys.push("post-start", command(hook.required("command")?, context)?, &hook.origin);
    }
    Ok(())
}

/// Options such as the size are not used.
fn tmpfs(node: &Node, keys: &mut Keys) -> Result<(), ManifestError> {
    for mount in node.one_or_more() {
        keys.push("tmpfs", mount.text()?.split(':').next().unwrap_or_default(), &mount.origin);
    }
    Ok(())
}

/// Only a finite limit on open files is applied.
fn ulimits(node: &Node, keys: &mut Keys, context: &mut Context<'_>) -> Result<(), ManifestError> {
    for Entry { key: name, origin, node: limit } in node.entries()? {
        let bound = |key: &str| {
            let node = if let Value::Map(_) = limit.value { limit.required(key)? } else { limit };
            node.text()?.parse::<i64>().map_err(|_| node.origin.error("a limit is a whole number"))
        };
        let soft = bound("soft")?;
        let hard = bound("hard")?;
        if name == "nofile" && 0 <= soft.min(hard) {
            keys.set("ulimits", toml::toml! { nofile = { soft = soft, hard = hard } }, origin);
        } else {
            context.without_effect.insert(format!("ulimits.{name}"));
        }
    }
    Ok(())
}
