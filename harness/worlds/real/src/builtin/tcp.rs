//! The clients and the administrator of a built-in system whose nodes are processes.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::marker::PhantomData;
use std::pin::Pin;

use contract::{
    Addresses, Administration, Administrator, Client, Clients, ClientsConfig, Conditions, Lifetime, Locks,
};
use histories::{Invocation, Outcome, Process};
use nemesis_policy::Roster;
use replica_server::Client as Connection;
use replication::group::{Configuration, Members};
use replication::{ClientId, NodeId, Session};
use simulator::builtin::{BuiltinSystem, WorkloadSession, is_settled, timeouts};

pub(super) fn clients<S: BuiltinSystem>(
    roster: &Roster,
    addresses: &Addresses,
    config: ClientsConfig,
) -> Box<dyn Clients> {
    let roster = roster.clone();
    let addresses = addresses.clone();
    Box::new(BuiltinClients::<S> { roster, addresses, config, system: PhantomData })
}

pub(super) fn administration<S: BuiltinSystem>(
    roster: &Roster,
    addresses: &Addresses,
) -> Option<Administration> {
    let session = S::admin(roster, timeouts::of_admin(&Conditions::default()))?;
    // No process of a workload has this number.
    let client = ClientId(u64::MAX);
    let peers = addresses.0.clone();
    Some(Administration(Box::new(move || {
        Box::new(BuiltinAdministrator(Connection::new(session, client, peers)))
    })))
}

/// Opens clients that speak to real nodes over TCP.
struct BuiltinClients<S> {
    roster: Roster,
    addresses: Addresses,
    config: ClientsConfig,
    system: PhantomData<S>,
}

struct BuiltinClient<S: BuiltinSystem> {
    connection: Connection<S::Session>,
    config: ClientsConfig,
}

impl<S: BuiltinSystem> Clients for BuiltinClients<S> {
    fn open(&self, process: Process) -> Box<dyn Client> {
        let timeout = timeouts::of_client(process, self.config, &Conditions::default());
        let session = S::session(&self.roster, process, timeout, self.config);
        let connection = Connection::new(session, ClientId(process.0), self.addresses.0.clone());
        Box::new(BuiltinClient::<S> { connection, config: self.config })
    }

    fn lifetime(&self) -> Lifetime {
        self.config.lifetime()
    }
}

impl<S: BuiltinSystem> Client for BuiltinClient<S> {
    fn invoke<'a>(&'a mut self, invocation: &'a Invocation) -> Pin<Box<dyn Future<Output = Outcome> + 'a>> {
        Box::pin(async move {
            let Some(op) = S::Session::op(invocation) else {
                return Outcome::Fail { error: "not-offered".to_owned(), saw: None };
            };
            S::Session::outcome(invocation, self.config.object, self.connection.invoke(op).await)
        })
    }

    fn idle<'a>(&'a mut self) -> Pin<Box<dyn Future<Output = Infallible> + 'a>> {
        match self.config.locks {
            Locks::Returned => Box::pin(std::future::pending()),
            // Others ask for its locks.
            Locks::Kept => Box::pin(self.connection.idle()),
        }
    }

    fn answered_by(&self) -> Option<NodeId> {
        self.connection.answered_by()
    }
}

/// Speaks to real nodes over TCP.
struct BuiltinAdministrator<A: Session>(Connection<A>);

impl<A: Session<Op = Members, Answer = Configuration>> Administrator for BuiltinAdministrator<A> {
    fn change_members<'a>(
        &'a mut self,
        members: &'a BTreeSet<NodeId>,
    ) -> Pin<Box<dyn Future<Output = bool> + 'a>> {
        Box::pin(async move {
            let Some(goal) = Members::of(members.iter().copied()) else {
                return true;
            };
            is_settled(&goal, &self.0.invoke(goal.clone()).await)
        })
    }
}
