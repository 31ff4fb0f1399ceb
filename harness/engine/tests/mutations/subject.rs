//! A workload under test, with the protocol in which the store answers it.

use std::collections::BTreeSet;
use std::fmt;
use std::ops::RangeInclusive;
use std::rc::Rc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use contract::Object;
use contract::log_checker::LogReport;
use contract::observations::Observations;
use histories::History;
use histories::checker::progress::Window;
use nemesis_policy::Schedule;
use record::results::Results;
use record::text::quantity::{Count, Rate};
use record::{Message, NodeOutput, OperationNaming};
use replication::NodeId;
use tempfile::TempDir;

use super::cluster::FaultyCluster;
use super::misbehavior::Mutation;
use super::wire::{Protocol, Spelling};
use engine::config::test::{SystemUnderTest, WorldKind};
use engine::interpreter::faults::FaultContext;
use engine::judge::run_log::RunLog;
use engine::judge::{Checking, Recorded, analyze};
use engine::runner::artifacts::NodeArtifacts;
use engine::runner::execute;
use engine::runner::progress::NoProgress;
use engine::workload::Workload;
use engine::workload::custom::{CustomWorkload, Shipped};
use engine::{Case, Test};

const CLIENT: &str = "client = 'none'\noffers = ['read', 'write', 'cas', 'append', 'add', 'enqueue', 'dequeue', 'inc', \
                      'acquire', 'release', 'get', 'put', 'txn']";
const MIX: &str = "register+append+set+queue+counter+lock+kv+watch+lease";
const MAELSTROM: &str = "protocol = 'maelstrom'\navailability = 0";

#[derive(Clone)]
pub(super) struct Subject {
    pub(super) test: Test,
    pub(super) protocol: Protocol,
    /// The only service of the store that lies. Without one, all do.
    pub(super) faulty_service: Option<String>,
    /// It has the manifest.
    _directory: Rc<TempDir>,
}

/// The nodes keep no logs.
pub(super) struct NoLogs;

impl Subject {
    /// All built-in and shipped workloads, with a client program, and those of Maelstrom also in its protocol.
    pub(super) fn all() -> Vec<Self> {
        let directory = Rc::new(tempfile::tempdir().expect("there is room for temporary files"));
        let write = |name: &str, text: &str| {
            let path = directory.path().join(name);
            fs_err::write(&path, text).expect("the directory is ours");
            path
        };
        let shipped: Vec<_> = Shipped::all()
            .filter_map(|it| CustomWorkload::shipped(it.name))
            .filter(|it| it.file().has_clients())
            .collect();
        let mut subjects = Vec::new();
        for (protocol, keys) in [(Protocol::Client, CLIENT), (Protocol::Maelstrom, MAELSTROM)] {
            let manifest = write("store.toml", &format!("run = 'none'\nnodes = 3\nspares = 0\n{keys}"));
            let package = foreign::Package::load(&manifest).expect("it is a manifest");
            let system = SystemUnderTest::of(foreign::ExternalSystem::new(package));
            let built_in = Workload::offered_by(&*system).map(|workload| (workload, None));
            let files = shipped
                .iter()
                .filter(|custom| protocol == Protocol::Client || custom.file().maelstrom_schema().is_some());
            for (workload, custom) in
                built_in.chain(files.map(|custom| (Workload::Own, Some(custom.clone()))))
            {
                let test = Test { own: custom, ..small_test(system.clone(), workload) };
                subjects.push(Self {
                    test,
                    protocol,
                    faulty_service: None,
                    _directory: Rc::clone(&directory),
                });
            }
        }
        let by_clients = subjects.iter().filter(|subject| subject.protocol == Protocol::Client).count();
        assert_eq!(by_clients, Workload::ALL.len() + shipped.len(), "the client offers every workload");
        subjects
    }

    /// The same with three times as many operations, and other ones.
    pub(super) fn longer(&self) -> Self {
        let test = Test { seed: 2, time_limit: 3 * self.test.time_limit, ..self.test.clone() };
        Self { test, ..self.clone() }
    }

    /// The same in a mix with all other workloads that can be mixed. Each has the clients and the rate of this one, and the store lies
    /// only to this one. `None` if it is not among them.
    pub(super) fn in_mix(&self) -> Option<Self> {
        let mix = CustomWorkload::named(MIX).expect("these can be mixed");
        let names = mix.file().mix().expect("it is a mix").names();
        let name = self.test.workload_name();
        if self.protocol != Protocol::Client || !names.contains(&name) {
            return None;
        }
        let test = Test {
            workload: Workload::Own,
            own: Some(mix),
            concurrency: Count::new(self.test.concurrency.get() * names.len() as u64),
            rate: Rate::new(self.test.rate.get() * names.len() as f64),
            ..self.test.clone()
        };
        let service = if self.test.own.is_some() {
            name
        } else {
            self.test.workload.definition().object.name().to_owned()
        };
        Some(Self { test, faulty_service: Some(service), ..self.clone() })
    }

    /// The service of the store that performs the `operation` of a workload file.
    pub(super) fn service_of(&self, operation: &str) -> String {
        match operation {
            _ if self.test.mix().is_none() => self.test.workload_name(),
            "grant" | "renew" | "exists" => "lease".to_owned(),
            _ => "watch".to_owned(),
        }
    }

    /// The name in the reference. A workload file has its ending, because `log` is also built in.
    pub(super) fn name(&self) -> String {
        let ending = if self.test.own.is_some() { ".toml" } else { "" };
        format!("{}{ending}", self.test.workload_name())
    }

    /// The node that lies if only one does.
    pub(super) fn faulty_node(&self) -> NodeId {
        self.test.roster().replicas[1]
    }

    /// The operations that it sends to a correct store.
    pub(super) fn operations(&self) -> Vec<String> {
        let is_file = self.test.workload.definition().object == Object::Own;
        let naming = if is_file { OperationNaming::Key } else { OperationNaming::Function };
        let (history, _) = self.record(None, Spelling::Plain);
        let names: BTreeSet<&str> = history.operations().iter().map(|it| naming.of(&it).0).collect();
        names.into_iter().map(str::to_owned).collect()
    }

    pub(super) fn run(&self, mutation: Option<&Mutation>, spelling: Spelling) -> Results {
        let (history, observations) = self.record(mutation, spelling);
        let log = RunLog::of(&self.test, &history, observations, &NoLogs);
        let recorded = Recorded::Run { test: &self.test.named(), log: &log };
        analyze(recorded, &history, &Checking::after_run(&AtomicBool::new(false)))
    }

    fn record(&self, mutation: Option<&Mutation>, spelling: Spelling) -> (History, Observations) {
        let case = Case { test: self.test.clone(), schedule: Schedule::default() };
        let mut cluster = FaultyCluster::new(self, mutation, spelling);
        let mut history = History::builder();
        let context = FaultContext { world: &mut cluster, recorder: &mut &mut history };
        let observations = execute(&case, &mut self.test.operations(), context, &mut NoProgress, None);
        (history.finish(), observations.expect("the harness works"))
    }
}

/// 150 operations.
fn small_test(system: SystemUnderTest, workload: Workload) -> Test {
    Test {
        nodes: Count::new(3),
        concurrency: Count::new(6),
        rate: Rate::new(60.0),
        time_limit: Duration::from_millis(2_500),
        recovery: Duration::from_millis(100),
        keys: Count::new(2),
        seed: 1,
        ..Test::new(system, workload, WorldKind::Real)
    }
}

impl NodeArtifacts for NoLogs {
    fn check_logs(&self, _: &History, _: Option<Window>) -> Option<LogReport> {
        None
    }

    fn traces(&mut self) -> Option<NodeOutput> {
        None
    }

    fn messages(&self, _: &[RangeInclusive<i64>]) -> Vec<Message> {
        Vec::new()
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({:?})", self.name(), self.protocol)
    }
}
