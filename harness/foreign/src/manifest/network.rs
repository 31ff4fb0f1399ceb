//! What a manifest says about the network: the latency of links, and whether nodes depend on each other's addresses.

use std::time::Duration;

use nemesis_policy::layout::Latency;
use nemesis_policy::span::Span;
use nemesis_policy::{Roster, UnknownName};
use replication::NodeId;
use serde::de::value::SeqAccessDeserializer;
use serde::de::{self, IntoDeserializer, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};

use super::{Manifest, Service, Time};

const LATENCY_MAX: Duration = Duration::from_secs(10);

/// The key `latency`: one time for all links between nodes, or a list of entries.
#[derive(Debug, Clone, Default)]
pub(super) struct Latencies(Vec<Entry>);

/// A side that names no node or service stands for all nodes.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
struct Entry {
    between: Option<Vec<String>>,
    and: Option<Vec<String>>,
    delay: Time,
}

struct LatenciesVisitor;

impl Manifest {
    pub(super) fn latencies(&self, roster: &Roster) -> Vec<Latency> {
        let resolve = |Entry { between, and, delay }: &Entry| Latency {
            groups: [between, and].map(|names| match names {
                Some(names) => names.iter().flat_map(|name| self.hosts_called(name, roster)).collect(),
                None => roster.all_nodes(),
            }),
            delay: delay.0,
        };
        self.latency.0.iter().map(resolve).collect()
    }

    pub(super) fn first_invalid_latency(&self) -> Option<(&'static str, String)> {
        let Entry { delay, .. } = self.latency.0.iter().max_by_key(|entry| entry.delay.0)?;
        if delay.0 > LATENCY_MAX {
            return Some((
                "latency",
                format!("{} is out of range: it must be at most {}", Span(delay.0), Span(LATENCY_MAX)),
            ));
        }
        let sides = || self.latency.0.iter().flat_map(|entry| entry.between.iter().chain(&entry.and));
        if sides().any(Vec::is_empty) {
            return Some(("latency", "a list of nodes is empty; leave it out to mean all nodes".to_owned()));
        }
        let roster = self.roster_with_reserve(self.replica_count(), self.reserve());
        let unknown = sides().flatten().find(|name| self.hosts_called(name, &roster).is_empty())?;
        let hosts = roster.all_nodes().into_iter().chain([roster.clients]).map(|host| host.to_string());
        let services = self.services.iter().filter_map(|service| service.name.clone());
        Some(("latency", UnknownName::new("node or service", unknown, hosts.chain(services)).to_string()))
    }

    /// The nodes of `roster` that can restart at a new address.
    pub(super) fn movable_nodes(&self, roster: &Roster) -> Vec<NodeId> {
        if self.protocol.is_some() || self.hands_out_addresses() {
            return Vec::new();
        }
        let mut nodes = roster.members();
        nodes.retain(|node| self.service_of(*node).address.is_none());
        nodes
    }

    /// Whether a program gets the address of another node when it starts.
    fn hands_out_addresses(&self) -> bool {
        let of_services = self
            .services_of_all_versions()
            .flat_map(|service| service.texts().chain(service.checked_texts()));
        let mut texts = of_services.chain(self.keyed_commands().map(|(_, text)| text));
        let mut lists = self.services.iter().flat_map(|service| service.lists.values());
        // The supervisor of a node with an image rotates the addresses of a name that several nodes have.
        let has_round_robin = self.services.iter().any(|service| service.image.is_some())
            && self.services.iter().any(has_shared_name);
        has_round_robin || lists.any(|list| list.contains("{ip}")) || texts.any(|text| text.contains(".ip}"))
    }

    fn hosts_called(&self, name: &str, roster: &Roster) -> Vec<NodeId> {
        let mut hosts = roster.all_nodes();
        hosts.retain(|node| node.as_str() == name || self.service_of(*node).name.as_deref() == Some(name));
        hosts.extend((roster.clients.as_str() == name).then_some(roster.clients));
        hosts
    }
}

fn has_shared_name(service: &Service) -> bool {
    let has_alias = service.name.is_some() || !service.aliases.is_empty();
    has_alias && service.count() > 1
}

impl<'de> Deserialize<'de> for Latencies {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(LatenciesVisitor)
    }
}

impl<'de> Visitor<'de> for LatenciesVisitor {
    type Value = Latencies;

    fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("a time such as \"40ms\", or a list of tables with `between`, `and` and `delay`")
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Latencies, E> {
        let delay = Time::deserialize(text.into_deserializer())?;
        Ok(Latencies(vec![Entry { between: None, and: None, delay }]))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, entries: A) -> Result<Latencies, A::Error> {
        Vec::deserialize(SeqAccessDeserializer::new(entries)).map(Latencies)
    }
}

#[cfg(test)]
mod tests {
    use nemesis_policy::Link;

    use super::*;

    fn manifest(keys: &str) -> Result<Manifest, String> {
        Manifest::parse("x.toml", &format!("client = 'b'\n{keys}")).map_err(|error| error.to_string())
    }

    #[test]
    fn the_last_entry_for_a_link_counts_in_both_directions() {
        let keys = "run = 'a'\nlatency = [{ delay = '5ms' }, { between = ['n3'], delay = '40ms' }, \
                    { between = ['clients'], and = ['n1'], delay = '9ms' }]";
        let layout = manifest(keys).unwrap().roster(3).layout;
        for (one, other, ms) in
            [("n1", "n2", 5), ("n2", "n3", 40), ("n1", "clients", 9), ("n3", "clients", 0)]
        {
            for [from, to] in [[one, other], [other, one]].map(|ends| ends.map(|end| end.parse().unwrap())) {
                assert_eq!(layout.latency(Link { from, to }), Duration::from_millis(ms), "{from} to {to}");
            }
        }
    }

    #[test]
    fn a_latency_that_could_have_no_effect_is_refused() {
        for (latency, expected) in [
            ("[{ between = ['n4'], delay = '1ms' }]", "unknown node or service \"n4\""),
            ("[{ between = [], delay = '1ms' }]", "a list of nodes is empty"),
            ("'1m'", "is out of range"),
            ("40", "a time such as"),
        ] {
            let error = manifest(&format!("run = 'a'\nlatency = {latency}")).unwrap_err();
            assert!(error.starts_with("x.toml, line 3: ") && error.contains(expected), "{error}");
        }
    }

    #[test]
    fn nodes_can_move_only_if_no_other_node_is_given_their_address() {
        let movable = |keys| manifest(keys).unwrap().roster(3).layout.movable.len();
        assert_eq!(movable("run = 'a --listen {ip} --peers {names}'"), 3);
        assert_eq!(movable("run = 'a --join {n1.ip}'"), 0);
        assert_eq!(movable("run = 'a {peers}'\nlists.peers = '{ip}:1'"), 0);
    }
}
