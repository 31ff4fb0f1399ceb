//! The keys `actions`, `membership` and `upgrade`: what an operator does to the nodes of the main role.

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;

use contract::program_files::inside;
use nemesis_policy::UnknownName;
use nemesis_policy::runbook::{
    DescribedAction, MembershipClaims, Place, Runbook, UpgradeClaims, UpgradeOrder, Version,
};
use replication::NodeId;
use serde::de::value::{MapAccessDeserializer, SeqAccessDeserializer};
use serde::de::{Error, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};

use super::{CommandLine, Manifest, Service};

/// The most nodes in reserve.
const RESERVE_MAX: usize = 2;

/// The values of `on` that are no services.
const PLACES: [&str; 3] = ["any", "primary", "backup"];

/// An entry of `actions`. A plain command runs on any member.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct ActionEntry {
    pub run: CommandLine,
    pub undo: Option<CommandLine>,
    /// One of [`PLACES`], or a service.
    on: Option<String>,
}

/// How a node becomes a member, and stops being one. Each command runs on that node.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Membership {
    /// Runs before its server starts.
    pub join: Option<CommandLine>,
    /// Runs after that.
    pub admit: Option<CommandLine>,
    pub leave: Option<CommandLine>,
    /// Prints the members that `{peer.ip}` knows.
    pub list: Option<CommandLine>,
    /// By default one, if the system can have any.
    reserve: Option<usize>,
}

/// The two versions of the system. Its other keys describe whatever is not replaced here.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Upgrade {
    run: Option<CommandLine>,
    image: Option<String>,
    #[serde(default)]
    env: BTreeMap<String, String>,
    directory: Option<PathBuf>,
    /// The same for the old version.
    #[serde(default)]
    from: Replacements,
    #[serde(default)]
    order: UpgradeOrder,
    #[serde(default)]
    downgrade: bool,
}

/// What one version has instead of the keys of the service.
#[derive(Debug, Clone, Default, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
struct Replacements {
    run: Option<CommandLine>,
    image: Option<String>,
    #[serde(default)]
    env: BTreeMap<String, String>,
    /// Its files replace those with the same names beside the manifest.
    directory: Option<PathBuf>,
}

impl Manifest {
    /// The service of `node`, as it runs in this `version`.
    pub fn service_at(&self, node: NodeId, version: Version) -> &Service {
        let old = self.service_of(node);
        match version {
            Version::Old => old,
            Version::New => self.upgraded_services.iter().find(|new| new.name == old.name).unwrap_or(old),
        }
    }

    /// Every service, and those of the main role again as they run after an upgrade.
    pub(crate) fn services_of_all_versions(&self) -> impl Iterator<Item = &Service> {
        self.services.iter().chain(&self.upgraded_services)
    }

    /// Whether its nodes get orders from the operator.
    pub(crate) fn has_tasks(&self) -> bool {
        !self.actions.is_empty() || self.membership.is_some() || self.upgrade.is_some()
    }

    /// The number of nodes that can join the first members.
    pub(crate) fn reserve(&self) -> usize {
        let default = |membership: &Membership| usize::from(membership.leave.is_some() && self.can_scale());
        self.membership
            .as_ref()
            .map_or(0, |membership| membership.reserve.unwrap_or_else(|| default(membership)))
    }

    /// Every shell command and word of a command of the operator, with its key.
    pub(super) fn operator_commands(&self) -> impl Iterator<Item = (&'static str, &String)> {
        let actions = self.actions.values().flat_map(|action| [Some(&action.run), action.undo.as_ref()]);
        let changes = self.membership.iter().flat_map(|it| [&it.join, &it.admit, &it.leave, &it.list]);
        let actions = actions.flatten().map(|command| ("actions", command));
        let commands = actions.chain(changes.flatten().map(|command| ("membership", command)));
        commands.flat_map(|(key, command)| command.texts().iter().map(move |text| (key, text)))
    }

    pub(super) fn runbook(&self) -> Runbook {
        let has_images = self.services.iter().any(|service| service.image.is_some());
        let describe = |(name, entry): (&_, &ActionEntry)| DescribedAction {
            name: *name,
            has_undo: entry.undo.is_some(),
            place: self.place(entry).expect("the manifest was checked"),
        };
        Runbook {
            actions: self.actions.iter().map(describe).collect(),
            membership: self
                .membership
                .as_ref()
                .map(|it| MembershipClaims { can_leave: it.leave.is_some(), can_move: !has_images }),
            upgrade: self
                .upgrade
                .as_ref()
                .map(|it| UpgradeClaims { order: it.order, can_downgrade: it.downgrade }),
            snapshot_after: self.snapshot_after.map(Into::into),
        }
    }

    /// Makes `services` the old version, and `upgraded_services` the new one.
    pub(super) fn split_versions(&mut self) {
        let Some(upgrade) = &self.upgrade else { return };
        let main_role = self.main_role().to_owned();
        for service in self.services.iter_mut().filter(|service| service.role() == main_role) {
            self.upgraded_services.push(upgrade.to().applied_to(service));
            *service = upgrade.from.applied_to(service);
        }
    }

    /// Lets the nodes begin with the new version, by exchanging the two. No upgrade follows.
    pub(crate) fn skip_old_version(&mut self) {
        for new in &mut self.upgraded_services {
            let old = self.services.iter_mut().find(|old| old.name == new.name);
            std::mem::swap(old.expect("each new service replaces an old one"), new);
        }
    }

    /// The first of these keys that is not allowed, and a sentence that says why.
    pub(super) fn first_invalid_procedure(&self) -> Option<(&'static str, String)> {
        if let Some(error) = self.actions.values().find_map(|entry| self.place(entry).err()) {
            return Some(("actions", error));
        }
        let is_empty = |command: &CommandLine| command.is_empty();
        if self
            .actions
            .values()
            .any(|entry| is_empty(&entry.run) || entry.undo.as_ref().is_some_and(is_empty))
        {
            return Some(("actions", "the command of an action is empty".to_owned()));
        }
        let of_membership =
            self.membership.as_ref().and_then(|membership| self.invalid_membership_key(membership));
        let of_upgrade = || self.invalid_upgrade_key(self.upgrade.as_ref()?).map(|error| ("upgrade", error));
        of_membership.map(|error| ("membership", error)).or_else(of_upgrade)
    }

    fn invalid_membership_key(&self, membership: &Membership) -> Option<String> {
        let Membership { join, admit, leave, list, .. } = membership;
        let reserve = self.reserve();
        let error = if [join, admit, leave, list].into_iter().flatten().any(CommandLine::is_empty) {
            "a command of `membership` is empty"
        } else if self.protocol.is_some() {
            "programs written for Maelstrom learn their members once, and cannot have `membership`"
        } else if RESERVE_MAX < reserve {
            return Some(format!("{reserve} nodes in reserve are too many: the maximum is {RESERVE_MAX}"));
        } else if 0 < reserve && !self.can_scale() {
            "nodes in reserve need a main role that is one service with `nodes`, and without `address`"
        } else if leave.is_none() && (0 < reserve || list.is_some()) {
            "without `membership.leave` the members never change, so `reserve` and `list` have no use"
        } else {
            return None;
        };
        Some(error.to_owned())
    }

    fn invalid_upgrade_key(&self, upgrade: &Upgrade) -> Option<String> {
        let versions = [upgrade.from.clone(), upgrade.to()];
        let has_images = self.main_services().all(|service| service.image.is_some());
        let has_programs = self.main_services().all(|service| service.image.is_none());
        let mut directories = versions.iter().filter_map(|version| version.directory.as_ref());
        let error = if versions[0] == versions[1] {
            "both versions are the same: write `upgrade.run` or `upgrade.image`"
        } else if versions.iter().any(|version| version.run.as_ref().is_some_and(CommandLine::is_empty)) {
            "the command of a version is empty"
        } else if !has_images && versions.iter().any(|version| version.image.is_some()) {
            "an upgrade can replace an image only if the main role has one"
        } else if !has_programs && directories.clone().next().is_some() {
            "`directory` is for programs of the machine; an image has its own files"
        } else if directories.any(|directory| inside(directory).as_ref() != Some(directory)) {
            "`directory` must be a plain path below the directory of the manifest, such as \"next\""
        } else {
            return None;
        };
        Some(error.to_owned())
    }

    fn place(&self, entry: &ActionEntry) -> Result<Place, String> {
        let knows_primary = self.main_services().any(|service| service.primary.is_some());
        match entry.on.as_deref().unwrap_or(PLACES[0]) {
            "any" => Ok(Place::AnyMember),
            "primary" if knows_primary => Ok(Place::Primary),
            "backup" if knows_primary => Ok(Place::Backup),
            name => match self.services.iter().find(|service| service.name.as_deref() == Some(name)) {
                Some(service) if service.role() == self.main_role() && self.can_scale() => {
                    Ok(Place::AnyMember)
                }
                Some(service) => Ok(Place::Among(service.naming.nodes(service.count()))),
                None if PLACES.contains(&name) => {
                    Err(format!("an action on the {name} needs the key `primary`"))
                }
                None => {
                    let services = self.services.iter().filter_map(|service| service.name.as_deref());
                    Err(UnknownName::new("value of `on`", name, PLACES.into_iter().chain(services))
                        .to_string())
                }
            },
        }
    }
}

impl Upgrade {
    fn to(&self) -> Replacements {
        let Self { run, image, env, directory, .. } = self.clone();
        Replacements { run, image, env, directory }
    }
}

impl Replacements {
    fn applied_to(&self, service: &Service) -> Service {
        let mut version = service.clone();
        version.run = self.run.clone().or(version.run);
        version.image = self.image.clone().or(version.image);
        version.env.extend(self.env.clone());
        version.directory.clone_from(&self.directory);
        version
    }
}

impl<'de> Deserialize<'de> for ActionEntry {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(CommandOrTable)
    }
}

struct CommandOrTable;

impl<'de> Visitor<'de> for CommandOrTable {
    type Value = ActionEntry;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a command, or a table such as { run = \"./drain\", undo = \"./resume\" }")
    }

    fn visit_str<E: Error>(self, run: &str) -> Result<ActionEntry, E> {
        Ok(ActionEntry { run: CommandLine::Shell(run.to_owned()), undo: None, on: None })
    }

    fn visit_seq<A: SeqAccess<'de>>(self, words: A) -> Result<ActionEntry, A::Error> {
        let run = CommandLine::deserialize(SeqAccessDeserializer::new(words))?;
        Ok(ActionEntry { run, undo: None, on: None })
    }

    fn visit_map<A: MapAccess<'de>>(self, table: A) -> Result<ActionEntry, A::Error> {
        ActionEntry::deserialize(MapAccessDeserializer::new(table))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(keys: &str) -> Result<Manifest, String> {
        Manifest::parse("x.toml", &format!("run = 'a'\nclient = 'b'\n{keys}"))
            .map_err(|error| error.to_string())
    }

    #[test]
    fn a_wrong_procedure_is_refused_with_its_line() {
        for (line, expected) in [
            ("actions.join = 'c'", "\"join\" is not a name for an action"),
            ("actions.'a b' = 'c'", "\"a b\" is not a name for an action"),
            ("actions.a = ' '", "the command of an action is empty"),
            ("actions.a = 3", "invalid type: integer `3`, expected a command, or a table"),
            ("actions.a = 'c {nmae}'", "{nmae} is not a known placeholder"),
            ("actions.a = { run = 'c', on = 'primary' }", "an action on the primary needs the key `primary`"),
            ("actions.a = { run = 'c', on = 'ayn' }", "unknown value of `on` \"ayn\""),
            ("membership = { leave = 'c {peer.id}' }", "{peer.id} is not a known placeholder"),
            ("membership = { leave = 'c', reserve = 3 }", "3 nodes in reserve are too many"),
            ("membership = { join = 'c', reserve = 1 }", "without `membership.leave`"),
            ("upgrade.order = 'any'", "both versions are the same"),
            ("upgrade.image = 'i'", "an upgrade can replace an image only"),
            ("upgrade.directory = '../next'", "`directory` must be a plain path"),
            ("upgrade.run = 'c {nmae}'", "{nmae} is not a known placeholder"),
        ] {
            let error = parse(line).unwrap_err();
            assert!(error.starts_with(&format!("x.toml, line 3: {expected}")), "{error}");
        }
    }

    #[test]
    fn either_version_can_replace_the_keys_of_the_service() {
        for (keys, expected) in
            [("upgrade.run = 'new'", ["a", "new"]), ("upgrade.from.run = 'old'", ["old", "a"])]
        {
            let manifest = parse(keys).unwrap();
            let run = |version| manifest.service_at(NodeId::replica(1), version).run.clone().unwrap();
            assert_eq!(
                [Version::Old, Version::New].map(run),
                expected.map(|text| CommandLine::Shell(text.to_owned()))
            );
        }
    }
}
