//! Replaces `{names}` in the commands and files of a manifest by their values on one node.
//!
//! Only known names are replaced, because shell and JSON use braces too; `${name}` belongs to the shell.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::Path;
use std::sync::LazyLock;

use contract::Addresses;
use contract::system::NODES_MAX;
use nemesis_policy::runbook::Member;
use regex_lite::{Captures, Regex};
use replication::NodeId;

use crate::Manifest;
use crate::manifest::Service;

/// The names that always have a value. `n1.ip` and similar names also do.
pub(crate) const NAMES: [&str; 7] = ["name", "names", "ip", "number", "nodes", "data", "log"];

/// Another member, in a system with an operator.
pub(crate) const NAMES_OF_PEER: [&str; 2] = ["peer.name", "peer.ip"];

/// How similar a word in braces must be to a known name to count as a misspelling.
const LIKENESS_MIN: f64 = 0.7;

/// A word in braces, with the `$` before it if there is one.
static BRACED: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"(\$?)\{([\w.-]+)\}").expect("it is a regular expression"));

/// The values of the names on one node.
#[derive(Debug, Clone)]
pub(crate) struct Template {
    values: BTreeMap<String, String>,
}

impl Template {
    /// The names that every command may use, on `node`. Lists have all nodes, also those in reserve.
    pub(crate) fn new(manifest: &Manifest, node: NodeId, addresses: &Addresses) -> Self {
        Self::without(manifest, node, addresses, |_| false)
    }

    /// The same on `host`, when only these nodes of the main role are `members`.
    pub(crate) fn of_members(
        manifest: &Manifest,
        host: NodeId,
        addresses: &Addresses,
        members: &[Member],
    ) -> Self {
        let node = members.iter().find(|member| member.host == host).map_or(host, |member| member.name);
        let is_absent = |node: NodeId| {
            manifest.service_of(node).role() == manifest.main_role()
                && members.iter().all(|member| member.name != node)
        };
        let template = Self::without(manifest, node, &addresses.with_moved(members), is_absent);
        match members.iter().find(|member| member.host != host) {
            Some(peer) => template.with_peer(peer.name),
            None => template.with_peer(node),
        }
    }

    /// The same with another node as the peer.
    pub(crate) fn with_peer(mut self, peer: NodeId) -> Self {
        let ip = self.values[&format!("{peer}.ip")].clone();
        self.values.extend(NAMES_OF_PEER.map(str::to_owned).into_iter().zip([peer.to_string(), ip]));
        self
    }

    /// Absent nodes are left out of lists, but keep their numbers.
    fn without(
        manifest: &Manifest,
        node: NodeId,
        addresses: &Addresses,
        is_absent: impl Fn(NodeId) -> bool,
    ) -> Self {
        let service = manifest.service_of(node);
        let peers_of = |service: &Service| -> Vec<NodeId> {
            let nodes = addresses.0.keys().copied();
            nodes.filter(|peer| manifest.service_of(*peer).role() == service.role()).collect()
        };
        let peers = peers_of(service);
        let names: Vec<&str> = peers.iter().filter(|peer| !is_absent(**peer)).map(NodeId::as_str).collect();
        let mut values = BTreeMap::from([("names".to_owned(), names.join(" "))]);
        for (peer, address) in &addresses.0 {
            values.insert(format!("{peer}.ip"), address.ip().to_string());
        }
        for owner in &manifest.services {
            for (name, text) in &owner.lists {
                let members = peers_of(owner);
                let item = |member: &NodeId| Self::of_node(*member, &members, addresses).fill(text);
                let list: String = members.iter().filter(|member| !is_absent(**member)).map(item).collect();
                values.insert(name.clone(), list.trim_end_matches([',', ';', ' ', '|', '\n']).to_owned());
            }
        }
        values.insert("nodes".to_owned(), names.len().to_string());
        values.extend(Self::of_node(node, &peers, addresses).values);
        Self { values }
    }

    /// The names on the first node of the largest cluster, to check texts before any node has an address.
    pub(crate) fn example(manifest: &Manifest) -> Self {
        let nodes = if manifest.protocol.is_some() {
            // Maelstrom's nodes are counted from 0, or have names of their own.
            (0..=NODES_MAX).map(NodeId::replica).chain(manifest.maelstrom.names.iter().copied()).collect()
        } else {
            manifest.roster(NODES_MAX).all_nodes()
        };
        let address = |last: u8| SocketAddr::new(Ipv4Addr::new(10, 0, 0, last).into(), 0);
        let addresses = Addresses(nodes.iter().copied().zip((1..=u8::MAX).cycle().map(address)).collect());
        Self::new(manifest, nodes[0], &addresses).with_paths(Path::new("/n1"), Path::new("/n1/data"))
    }

    /// The names whose values differ between the `peers` of a role.
    fn of_node(node: NodeId, peers: &[NodeId], addresses: &Addresses) -> Self {
        let address = addresses.0.get(&node).expect("every node has an address");
        let number = 1 + peers.iter().position(|peer| *peer == node).unwrap_or(0);
        let values = BTreeMap::from([
            ("name".to_owned(), node.to_string()),
            ("ip".to_owned(), address.ip().to_string()),
            ("number".to_owned(), number.to_string()),
        ]);
        Self { values }
    }

    /// The template for the commands, files and variables of `service`, which may want no placeholders.
    pub(crate) fn for_commands_of(&self, service: &Service) -> Self {
        if service.placeholders { self.clone() } else { Self { values: BTreeMap::new() } }
    }

    /// Adds the names of paths, which exist only on the node.
    pub(crate) fn with_paths(mut self, home: &Path, data: &Path) -> Self {
        let log = format!("{} {}", home.join("stdout.log").display(), home.join("stderr.log").display());
        let paths = Self {
            values: [("data".to_owned(), data.display().to_string()), ("log".to_owned(), log)].into(),
        };
        // The items of lists may contain these names.
        self.values.values_mut().for_each(|value| *value = paths.fill(value));
        self.values.extend(paths.values);
        self
    }

    /// `text` with every known name replaced.
    pub(crate) fn fill(&self, text: &str) -> String {
        self.fill_with(text, str::to_owned)
    }

    /// The same for a regular expression, in which each value matches only itself.
    pub(crate) fn fill_pattern(&self, text: &str) -> String {
        self.fill_with(text, regex_lite::escape)
    }

    /// The address of the node with this name.
    pub(crate) fn ip_of(&self, node: &str) -> Option<IpAddr> {
        self.values.get(&format!("{node}.ip"))?.parse().ok()
    }

    fn fill_with(&self, text: &str, quote: fn(&str) -> String) -> String {
        let fill = |braced: &Captures<'_>| {
            let value = name_in(braced).and_then(|name| self.values.get(name));
            value.map_or_else(|| braced[0].to_owned(), |value| quote(value))
        };
        BRACED.replace_all(text, fill).into_owned()
    }
}

/// The first word in braces of `text` that looks like a misspelling of one of `names`, and that name.
pub(crate) fn misspelt<'a>(text: &'a str, names: &[&'a str]) -> Option<(&'a str, &'a str)> {
    BRACED.captures_iter(text).filter_map(|braced| name_in(&braced)).find_map(|word| {
        let likeness = |name: &str| strsim::normalized_damerau_levenshtein(word, name);
        let nearest = names.iter().max_by(|a, b| likeness(a).total_cmp(&likeness(b)))?;
        (word != *nearest && LIKENESS_MIN <= likeness(nearest)).then_some((word, *nearest))
    })
}

/// The word in braces, unless it belongs to the shell.
fn name_in<'a>(braced: &Captures<'a>) -> Option<&'a str> {
    if braced[1].is_empty() { braced.get(2).map(|word| word.as_str()) } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn template() -> Template {
        let text = "run = 'a'\nclient = 'b'\nlists.peers = '{name}={ip}:1, '\n";
        let manifest = Manifest::parse("x.toml", text).expect("it is whole");
        let address =
            |n: usize| (NodeId::replica(n), format!("10.0.0.{n}:7000").parse().expect("an address"));
        let addresses = Addresses((1..=3).map(address).collect());
        Template::new(&manifest, NodeId::replica(2), &addresses)
            .with_paths(Path::new("/r/n2"), Path::new("/r/n2/data"))
    }

    #[test]
    fn known_names_are_replaced_and_nothing_else() {
        let check = |text: &str, expected: &str| assert_eq!(template().fill(text), expected);
        check("--name {name} --ip {ip}:80", "--name n2 --ip 10.0.0.2:80");
        check("{n1.ip} {number}/{nodes}: {names}", "10.0.0.1 2/3: n1 n2 n3");
        check("{peers}", "n1=10.0.0.1:1, n2=10.0.0.2:1, n3=10.0.0.3:1");
        check("cat {log}", "cat /r/n2/stdout.log /r/n2/stderr.log");
        check(r#"{"name": "{name}"} ${name} { x; } {"#, r#"{"name": "n2"} ${name} { x; } {"#);
    }

    #[test]
    fn lists_follow_the_members_and_a_name_follows_its_node() {
        let manifest =
            Manifest::parse("x.toml", "run = 'a'\nclient = 'b'\nlists.peers = '{number}={ip},'").unwrap();
        let address = |n: usize| (NodeId::replica(n), format!("10.0.0.{n}:7000").parse().unwrap());
        let members = [(1, 1), (4, 3)]
            .map(|(host, name)| Member { host: NodeId::replica(host), name: NodeId::replica(name) });
        let moved = Template::of_members(
            &manifest,
            NodeId::replica(4),
            &Addresses((1..=4).map(address).collect()),
            &members,
        );
        assert_eq!(
            moved.fill("{name} {ip} {n3.ip} {peer.name} {nodes}: {peers}"),
            "n3 10.0.0.4 10.0.0.4 n1 2: 1=10.0.0.1,3=10.0.0.4"
        );
    }

    #[test]
    fn a_misspelt_name_is_found() {
        let names = ["name", "ip", "peers"];
        assert_eq!(misspelt("--x ${nmae} {nmae}", &names), Some(("nmae", "name")));
        assert_eq!(misspelt("{name} {else} ${nmae} {n1.ip}", &names), None);
    }
}
