//! The roles of a system: which nodes it has, which of them are replicas, and in which order they start.

use std::collections::{BTreeMap, BTreeSet};

use contract::Addresses;
use contract::system::NODES_MAX;
use nemesis_policy::layout::{Host, Role, StopScope};
use nemesis_policy::{CrashPromise, Crashes, Layout, Roster, UnknownName};
use record::services::{Part, ServiceNodes};
use replication::NodeId;

use super::naming::Naming;
use super::{Lifetime, Manifest, Protocol, Service};

/// The number of nodes of a manifest without `services` and `nodes`.
const NODES_DEFAULT: usize = 3;

/// Something that is wrong with the roles, and the key that says it.
pub(super) struct RoleError<'a> {
    pub(super) service: Option<&'a Service>,
    pub(super) key: &'static str,
    pub(super) message: String,
}

impl Service {
    /// The name of its role. Empty if the manifest has no `services`.
    pub fn role(&self) -> &str {
        self.role.as_deref().or(self.name.as_deref()).unwrap_or_default()
    }

    /// The host of its node with this `number`. The name of the service resolves to all of its nodes.
    fn host(&self, node: NodeId, number: usize) -> Host {
        let fill =
            |name: &String| name.replace("{name}", node.as_str()).replace("{number}", &number.to_string());
        Host {
            address: self.address,
            stop_scope: if self.passes_stop_on() { StopScope::Watcher } else { StopScope::AllProcesses },
            hostname: self.hostname.as_ref().map(fill),
            aliases: self.name.iter().chain(&self.aliases).map(fill).collect(),
        }
    }

    /// The number of its nodes, unless the command line says otherwise.
    pub(super) fn count(&self) -> usize {
        self.nodes.unwrap_or(if self.name.is_some() { 1 } else { NODES_DEFAULT })
    }
}

impl Manifest {
    /// The service that `node` belongs to.
    ///
    /// # Panics
    /// When the system has no such node.
    pub fn service_of(&self, node: NodeId) -> &Service {
        let owns = |service: &&Service| service.name.is_none() || service.naming.includes(node);
        self.services.iter().find(owns).expect("the node is from the roster")
    }

    /// Whether it has the table `services`.
    pub fn has_roles(&self) -> bool {
        self.services.iter().any(|service| service.name.is_some())
    }

    /// The services whose nodes are the replicas.
    pub fn main_services(&self) -> impl Iterator<Item = &Service> {
        self.services_of(self.main_role())
    }

    /// The number of replicas, unless the command line says otherwise.
    pub fn replica_count(&self) -> usize {
        self.main_services().map(Service::count).sum()
    }

    /// Whether the number of replicas is more than a default. A program may then depend on it, as with a constant quorum.
    pub(crate) fn states_replica_count(&self) -> bool {
        !self.can_scale() || self.main_services().any(|service| service.nodes.is_some())
    }

    /// Whether the command line can choose the number of replicas.
    pub fn can_scale(&self) -> bool {
        matches!(
            Vec::from_iter(self.main_services())[..],
            [Service { naming: Naming::Numbered(_), address: None, .. }]
        )
    }

    /// The nodes of a cluster with this many `replicas`.
    pub fn roster(&self, replicas: usize) -> Roster {
        let replicas: Vec<NodeId> = match self.protocol {
            Some(Protocol::Maelstrom) => self.maelstrom.names_of(replicas),
            None if self.can_scale() => {
                self.main_services().flat_map(|main| main.naming.nodes(replicas)).collect()
            }
            None => self.main_services().flat_map(|main| main.naming.nodes(main.count())).collect(),
        };
        let layout = self.layout(&replicas);
        let mut roster = Roster {
            spares: self.spares_of(self.main_role(), replicas.len()),
            replicas,
            reserve: Vec::new(),
            services: layout.roles.iter().flat_map(|role| role.nodes.clone()).collect(),
            clients: "clients".parse().expect("the clients' name is a node's name"),
            layout,
            runbook: self.runbook(),
        };
        roster.layout.movable = self.movable_nodes(&roster);
        roster.layout.latencies = self.latencies(&roster);
        roster
    }

    /// The same with up to `reserve` further nodes of the main role.
    pub(crate) fn roster_with_reserve(&self, replicas: usize, reserve: usize) -> Roster {
        let reserve = reserve.min(self.reserve()).min(NODES_MAX.saturating_sub(replicas));
        let mut roster = self.roster(replicas + reserve);
        roster.reserve = roster.replicas.split_off(roster.replicas.len() - reserve);
        roster.spares = self.spares_of(self.main_role(), roster.replicas.len());
        for promise in &mut roster.layout.crash_promises {
            if roster.replicas.iter().any(|replica| promise.nodes.contains(replica)) {
                promise.spares = roster.spares;
            }
        }
        roster
    }

    fn layout(&self, replicas: &[NodeId]) -> Layout {
        let mut layout = Layout::default();
        let mut roles: BTreeMap<&str, Vec<NodeId>> = BTreeMap::new();
        for service in &self.services {
            let is_main = service.role() == self.main_role();
            let nodes = if is_main && self.can_scale() {
                replicas.to_vec()
            } else {
                service.naming.nodes(service.count())
            };
            let hosts = nodes.iter().zip(1..).map(|(node, number)| (*node, service.host(*node, number)));
            layout.hosts.extend(hosts.filter(|(_, host)| *host != Host::default()));
            if service.stock {
                layout.stock.extend(&nodes);
            }
            if !service.gets_faults() {
                layout.excluded.extend(nodes);
            } else if !is_main {
                roles.entry(service.role()).or_default().extend(nodes);
            }
        }
        // Another service may be called like a node, which then needs a host name that resolves to it.
        let is_taken = |node: &&NodeId| layout.is_name_of_other(**node);
        for node in Vec::from_iter(layout.hosts.keys().filter(is_taken).copied()) {
            let host = layout.hosts.entry(node).or_default();
            host.hostname = host.hostname.take().or_else(|| host.aliases.first().cloned());
        }
        let spares = self.spares_of(self.main_role(), replicas.len());
        layout.crash_promises.extend(self.crash_promise(self.main_role(), replicas, spares));
        for (name, nodes) in roles {
            // The nodes of the role that get no faults keep running.
            let spares = self.spares_of(name, self.services_of(name).map(Service::count).sum());
            layout.crash_promises.extend(self.crash_promise(name, &nodes, spares));
            layout.roles.push(Role { name: name.to_owned(), nodes, spares });
        }
        layout
    }

    /// `None` if the `nodes` of `role` survive any crashes with their data.
    fn crash_promise(&self, role: &str, nodes: &[NodeId], spares: usize) -> Option<CrashPromise> {
        let crashes = self.services_of(role).next()?.crashes;
        let is_durable = self.services_of(role).all(|service| service.durable || !service.gets_faults());
        let is_default = crashes == Crashes::Any && is_durable;
        (!is_default).then(|| CrashPromise { nodes: nodes.to_vec(), spares, crashes, is_durable })
    }

    /// The nodes that clients talk to, until the members change.
    pub fn entry_nodes(&self, roster: &Roster) -> Vec<NodeId> {
        let role = self.via.as_deref().unwrap_or(self.main_role());
        let is_entry =
            |node: &NodeId| self.service_of(*node).role() == role && !roster.reserve.contains(node);
        roster.all_nodes().into_iter().filter(is_entry).collect()
    }

    /// Its services with their nodes in `roster`. Empty if it has only one.
    pub(crate) fn service_nodes(&self, roster: &Roster) -> Vec<ServiceNodes> {
        let describe = |service: &Service| {
            let mut nodes = roster.all_nodes();
            nodes.retain(|node| self.service_of(*node).name == service.name);
            let part = match service.lifetime {
                _ if service.role() == self.main_role() => Part::UnderTest,
                Lifetime::Job => Part::Job,
                Lifetime::Test => Part::Workload,
                Lifetime::Server | Lifetime::Any if service.gets_faults() => Part::Server,
                Lifetime::Server | Lifetime::Any => Part::WithoutFaults,
            };
            ServiceNodes {
                name: service.name.clone().unwrap_or_default(),
                role: service.role().to_owned(),
                part,
                nodes,
            }
        };
        if self.services.len() == 1 { Vec::new() } else { self.services.iter().map(describe).collect() }
    }

    /// The node of `service` that sets the cluster up.
    pub(crate) fn first_node_of(&self, service: &Service, addresses: &Addresses) -> Option<NodeId> {
        addresses.0.keys().copied().find(|node| self.service_of(*node).name == service.name)
    }

    /// The number of nodes that `role` says it can spare.
    pub(crate) fn stated_spares(&self, role: &str) -> Option<usize> {
        self.services_of(role).find_map(|service| service.spares)
    }

    /// How many of the `nodes` of `role` may fail while the others still answer.
    pub(crate) fn spares_of(&self, role: &str, nodes: usize) -> usize {
        let others = nodes.saturating_sub(1);
        self.stated_spares(role).unwrap_or(others / 2).min(others)
    }

    /// The role whose nodes are the replicas.
    pub(crate) fn main_role(&self) -> &str {
        self.main.as_deref().or_else(|| self.roles_with_faults().pop_first()).unwrap_or_default()
    }

    pub(super) fn first_invalid_role(&self) -> Option<RoleError<'_>> {
        let of_system =
            self.invalid_role_name().map(|(key, message)| RoleError { service: None, key, message });
        of_system.or_else(|| {
            self.services.iter().find_map(|service| {
                let (key, message) = self
                    .invalid_membership(service)
                    .or_else(|| self.invalid_dependency(service))
                    .or_else(|| self.invalid_name(service))?;
                Some(RoleError { service: Some(service), key, message })
            })
        })
    }

    fn services_of(&self, role: &str) -> impl Iterator<Item = &Service> {
        self.services.iter().filter(move |service| service.role() == role)
    }

    fn service_named(&self, name: &str) -> Option<&Service> {
        self.services.iter().find(|service| service.name.as_deref() == Some(name))
    }

    fn roles_with_faults(&self) -> BTreeSet<&str> {
        self.services.iter().filter(|service| service.gets_faults()).map(Service::role).collect()
    }

    fn invalid_role_name(&self) -> Option<(&'static str, String)> {
        let roles: BTreeSet<&str> = self.services.iter().map(Service::role).collect();
        for (key, role) in [("main", &self.main), ("via", &self.via)] {
            match role {
                Some(_) if !self.has_roles() => return Some((key, format!("`{key}` needs `services`"))),
                Some(role) if !roles.contains(role.as_str()) => {
                    return Some((key, UnknownName::new("role", role, roles).to_string()));
                }
                Some(_) | None => {}
            }
        }
        let nodes: usize = self.services.iter().map(Service::count).sum();
        if NODES_MAX < nodes {
            return Some(("services", format!("{nodes} nodes are too many: the maximum is {NODES_MAX}")));
        }
        if self.main.is_none() && self.roles_with_faults().len() != 1 {
            let roles = Vec::from_iter(roles).join(", ");
            return Some((
                "main",
                format!("the key \"main\" is missing: the role under test, which is one of {roles}"),
            ));
        }
        None
    }

    fn invalid_membership(&self, service: &Service) -> Option<(&'static str, String)> {
        let role = service.role();
        let nodes: usize = self.services_of(role).map(Service::count).sum();
        let is_main = role == self.main_role();
        Some(if service.spares.is_some_and(|spares| nodes <= spares) {
            ("spares", format!("at most {} of {nodes} nodes can be spared", nodes - 1))
        } else if service.spares.is_some() && service.spares != self.stated_spares(role) {
            ("spares", format!("the services of the role {role:?} have different `spares`"))
        } else if is_main && service.lifetime.must_end() {
            ("lifetime", format!("a job or a test cannot have the main role, {role:?}"))
        } else if is_main && !service.gets_faults() {
            let advice = "if clients talk to a proxy, name its role in `via`";
            ("faults", format!("the main role, {role:?}, is under test and always gets faults; {advice}"))
        } else if self.services_of(role).any(|other| other.crashes != service.crashes) {
            ("crashes", format!("the services of the role {role:?} have different `crashes`"))
        } else if !is_main && !service.durable && service.gets_faults() && service.crashes == Crashes::Any {
            let advice = "set `faults = false`, or limit `crashes`";
            ("durable", format!("only the main role can lose its data in any kill; {advice}"))
        } else if service.lifetime == Lifetime::Job && service.gets_faults() {
            ("faults", "a job ends before the first fault".to_owned())
        } else if service.lifetime == Lifetime::Job && service.ready.is_some() {
            ("ready", "a job is ready when its command has succeeded".to_owned())
        } else {
            return None;
        })
    }

    fn invalid_dependency(&self, service: &Service) -> Option<(&'static str, String)> {
        if let Some(unknown) = service.after.keys().find(|name| self.service_named(name).is_none()) {
            let names = self.services.iter().filter_map(|service| service.name.as_deref());
            return Some(("after", UnknownName::new("service", unknown, names).to_string()));
        }
        let name = service.name.as_deref()?;
        let mut awaited: BTreeSet<&str> = BTreeSet::new();
        let mut pending: Vec<&String> = service.after.keys().collect();
        while let Some(next) = pending.pop() {
            if awaited.insert(next) {
                pending.extend(self.service_named(next).into_iter().flat_map(|next| next.after.keys()));
            }
        }
        awaited
            .contains(name)
            .then(|| ("after", format!("{name:?} would wait for itself: `after` has a cycle")))
    }

    /// A list, a host name or an address of `service` that cannot be used.
    fn invalid_name(&self, service: &Service) -> Option<(&'static str, String)> {
        let is_host_name = |name: &str| {
            (1..=253).contains(&name.len())
                && name
                    .chars()
                    .all(|char| char.is_ascii_alphanumeric() || matches!(char, '-' | '_' | '.' | '{' | '}'))
        };
        let names = [
            ("services", service.name.as_slice()),
            ("hostname", service.hostname.as_slice()),
            ("aliases", &service.aliases),
        ];
        for (key, names) in names {
            if let Some(name) = names.iter().find(|name| !is_host_name(name)) {
                return Some((
                    key,
                    format!("{name:?} is not a host name: use letters, digits, `-`, `_` and `.`"),
                ));
            }
        }
        let mut owners: BTreeMap<&String, &str> = BTreeMap::new();
        for other in &self.services {
            owners.extend(other.lists.keys().map(|list| (list, other.name.as_deref().unwrap_or_default())));
        }
        if let Some(list) =
            service.lists.keys().find(|list| Some(owners[list]) != service.name.as_deref().or(Some("")))
        {
            return Some(("lists", format!("the service {:?} has a list called {list:?} too", owners[list])));
        }
        let address = service.address?;
        let users: usize =
            self.services.iter().filter(|other| other.address == Some(address)).map(Service::count).sum();
        if users != 1 {
            return Some(("address", format!("{users} nodes would have the address {address}")));
        }
        let mut others = self.services.iter().filter_map(|other| other.address);
        if let Some(other) = others.find(|other| other.octets()[0] != address.octets()[0]) {
            return Some((
                "address",
                format!("{address} and {other} are not in one /8 network, as all nodes must be"),
            ));
        }
        let is_special = address.is_loopback()
            || address.is_multicast()
            || address.is_broadcast()
            || address.is_unspecified();
        is_special.then(|| ("address", format!("{address} cannot be the address of a node")))
    }
}
