//! The names of the nodes of each service.
//!
//! A [`NodeId`] has at most eight letters and digits, so a long name is shortened. Every name ends with a number, so that none is a word
//! with a meaning in schedules or in the directory of a run, such as `primary` or `system`.

use contract::system::NODES_MAX;
use replication::NodeId;

use super::Service;

/// The digits of the highest number of a node.
const NUMBER_DIGITS: usize = 2;

/// How the nodes of a service are called.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Naming {
    /// The service has no `nodes`, and so always one.
    One(NodeId),
    /// This prefix, and a number from 1.
    Numbered(String),
}

/// The ways to shorten a name, from the best to the worst.
#[derive(Debug, Clone, Copy)]
enum Shortening {
    None,
    FirstWord,
    LastWord,
    Truncated,
}

impl Default for Naming {
    fn default() -> Self {
        Self::Numbered("n".to_owned())
    }
}

impl Naming {
    /// The names of `count` nodes.
    pub(super) fn nodes(&self, count: usize) -> Vec<NodeId> {
        match self {
            Self::One(node) => vec![*node],
            Self::Numbered(prefix) => {
                (1..=count).filter_map(|number| format!("{prefix}{number}").parse().ok()).collect()
            }
        }
    }

    pub(super) fn includes(&self, node: NodeId) -> bool {
        match self {
            Self::One(only) => *only == node,
            Self::Numbered(prefix) => node.as_str().strip_prefix(prefix).is_some_and(|rest| {
                !rest.starts_with('0') && rest.parse::<usize>().is_ok_and(|number| number <= NODES_MAX)
            }),
        }
    }

    fn overlaps(&self, other: &Self) -> bool {
        self.nodes(NODES_MAX).into_iter().any(|node| other.includes(node))
    }

    /// `None` if the result is not the name of a node.
    fn shortened(service: &Service, shortening: Shortening) -> Option<Self> {
        let name = service.name.as_deref()?.to_ascii_lowercase();
        let stem = name.trim_end_matches(|char: char| char.is_ascii_digit());
        let is_numbered = service.nodes.is_some();
        let number = match &name[stem.len()..] {
            "" if !is_numbered => "1",
            number => number,
        };
        let words: Vec<&str> =
            stem.split(|char: char| !char.is_ascii_alphanumeric()).filter(|word| !word.is_empty()).collect();
        // `shard1` with three nodes has `shard1n1` to `shard1n3`.
        let suffix = if is_numbered && !number.is_empty() { format!("{number}n") } else { number.to_owned() };
        let reserved = suffix.len() + if is_numbered { NUMBER_DIGITS } else { 0 };
        let room = NodeId::LENGTH_MAX.checked_sub(reserved)?;
        let letters = match shortening {
            Shortening::None => Some(words.concat()).filter(|whole| whole.len() <= room)?,
            Shortening::FirstWord => (*words.first()?).to_owned(),
            Shortening::LastWord => (*words.last()?).to_owned(),
            Shortening::Truncated => words.concat(),
        };
        let prefix = format!("{}{suffix}", &letters[..letters.len().min(room)]);
        let node: NodeId = prefix.parse().ok()?;
        Some(if is_numbered { Self::Numbered(prefix) } else { Self::One(node) })
    }

    /// The name of last resort, from the position of the service.
    fn by_position(service: &Service, position: usize) -> Self {
        match service.nodes {
            Some(_) => Self::Numbered(format!("s{position}n")),
            None => Self::One(format!("s{position}").parse().expect("a manifest has few services")),
        }
    }
}

/// Gives each service the best name that no other one could have too.
pub(super) fn assign(services: &mut [Service]) {
    let mut assigned: Vec<Option<Naming>> = vec![None; services.len()];
    for shortening in [Shortening::None, Shortening::FirstWord, Shortening::LastWord, Shortening::Truncated] {
        let wanted = |(service, assigned): (&Service, &Option<Naming>)| {
            assigned.clone().or_else(|| Naming::shortened(service, shortening))
        };
        let wanted: Vec<Option<Naming>> = services.iter().zip(&assigned).map(wanted).collect();
        for (index, naming) in wanted.iter().enumerate() {
            let Some(naming) = naming else { continue };
            if wanted.iter().flatten().filter(|other| naming.overlaps(other)).count() == 1 {
                assigned[index] = Some(naming.clone());
            }
        }
    }
    let mut position = 0;
    for (index, service) in services.iter_mut().enumerate() {
        while assigned[index].is_none() {
            position += 1;
            let naming = Naming::by_position(service, position);
            if !assigned.iter().flatten().any(|other| naming.overlaps(other)) {
                assigned[index] = Some(naming);
            }
        }
        service.naming = assigned[index].clone().expect("the loop has found one");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A name that ends with `*` is that of a service with two nodes.
    fn check(names: &str, expected: &str) {
        let service = |name: &str| Service {
            name: Some(name.trim_end_matches('*').to_owned()),
            nodes: name.ends_with('*').then_some(2),
            ..toml::from_str("run = 'a'").unwrap()
        };
        let mut services: Vec<Service> = names.split(' ').map(service).collect();
        assign(&mut services);
        let nodes = services.iter().flat_map(|service| service.naming.nodes(2));
        assert_eq!(Vec::from_iter(nodes.map(|node| node.to_string())).join(" "), expected);
    }

    #[test]
    fn nodes_are_called_like_their_service_where_that_fits() {
        check("db* proxy etcd-0 Etcd_1 primary", "db1 db2 proxy1 etcd0 etcd1 primary1");
        check("redis-node-1 redis-node-2 postgresql*", "redis1 redis2 postgr1 postgr2");
        check("redis-server-1 redis-sentinel-1", "server1 sentine1");
        check("shard1* shard2*", "shar1n1 shar1n2 shar2n1 shar2n2");
    }

    #[test]
    fn no_two_nodes_get_the_same_name() {
        check("db* db2", "s1n1 s1n2 s2");
        check("a-b a_b s1 42", "s2 s3 s1 s4");
    }
}
