//! Workload files, scenarios and weaker consistency.

use std::io::Write;
use std::time::Duration;

use tribunal_test::{
    BuiltinWorkload, Consistency, Faults, Io, NodeId, Op, Protocol, Request, Store, TestPlan, Workload,
};

use crate::cas_paxos::{CasPaxos, Mistake};
use crate::cell::{self, CellOp};
use crate::story::Single;
use crate::{assert_contains, failure};

fn workload_of(text: &str) -> Workload<CellOp> {
    let mut file =
        tempfile::Builder::new().suffix(".toml").tempfile().expect("there is a temporary directory");
    file.write_all(text.as_bytes()).expect("it is writable");
    Workload::of_file(file.path())
}

#[test]
fn the_rules_of_a_workload_file_judge_a_users_operations() {
    let file = "draw.number = 'unique'\noperations.Swap.value = '{number}'\nrules = [{ unique = 'Swap' }]";
    let plan = cell::sized(5, workload_of(file));
    plan.check::<CasPaxos>();
    let plan = TestPlan { runs: 200, ..plan };
    let message =
        failure(|| plan.check_with(|records, _| CasPaxos::new(Some(Mistake::TakesLastReply), records)));
    assert_contains(&message, &["cas-paxos broke a promise", "Swap"]);
}

#[test]
fn an_operation_of_a_file_that_the_service_lacks_is_named() {
    let message = failure(|| drop(workload_of("operations.Reed = {}\nrules = [{ unique = 'Reed' }]")));
    assert_contains(&message, &["the operation `Reed`", "CellOp", "expected `Read` or `Swap`"]);
}

#[test]
#[ignore = "long"]
fn a_scenario_has_exactly_its_faults() {
    let scenario = |node| {
        Faults::Scenario(format!("[[fault]]\nfrom = '1s'\nuntil = '2s'\nfault = 'kill'\ntarget = ['{node}']"))
    };
    let check = |node| {
        let plan = TestPlan { faults: scenario(node), time_limit: Duration::from_secs(3), ..cell::plan(3) };
        plan.check_with(|_, io| Single::start(Vec::new(), io));
    };
    check("n2");
    assert_contains(&failure(|| check("n1")), &["n1 was killed at 1.0"]);
    assert_contains(&failure(|| check("n7")), &["the scenario", "n7"]);
}

#[test]
#[ignore = "long"]
fn a_scenario_can_wait_for_a_variant_of_the_users_messages() {
    let check = |variant: &str| {
        let kill = format!("fault = 'kill'\ntarget = 'that-node'\non = 'after-send {variant}'\nlasts = '1s'");
        let faults = Faults::Scenario(format!("[[fault]]\nfrom = '1s'\nuntil = '3s'\n{kill}"));
        TestPlan { faults, ..cell::plan(3) }.check::<CasPaxos>();
    };
    // If no fault took place, the runs would show nothing, and this would fail.
    check("Promise");
    let message = failure(|| check("Promis"));
    assert_contains(&message, &["waits for `after-send Promis`", "\"Prepare\", \"Promise\""]);
}

/// The first node orders all writes. The second answers reads from a copy that lags behind for the first second.
struct Lagging {
    store: Store,
    /// The writes that it has not applied yet, while it lags.
    backlog: Option<Vec<Request>>,
}

impl Protocol for Lagging {
    type Message = Request;
    type Record = ();
    type Timer = ();

    const NAME: &'static str = "lagging";
    const SPARES: Option<usize> = Some(0);
    const HAS_LEADER: bool = false;

    fn start(_: Vec<()>, io: &mut Io<'_, Self>) -> Self {
        io.arm((), Duration::from_secs(1));
        Self { store: Store::default(), backlog: Some(Vec::new()) }
    }

    fn on_request(&mut self, request: Request, io: &mut Io<'_, Self>) {
        let first = io.nodes()[0];
        let is_read = matches!(request.op, Op::Get { .. });
        if is_read == (io.me() == first) {
            return io.refuse(&request, None);
        }
        let answer =
            if is_read { self.store.without_clients().apply(&request) } else { self.store.apply(&request) };
        if let Some(answer) = answer {
            io.answer(&request, answer);
        }
        if !is_read {
            io.broadcast(&request);
        }
    }

    fn on_message(&mut self, _: NodeId, request: Request, _: &mut Io<'_, Self>) {
        match &mut self.backlog {
            Some(backlog) => backlog.push(request),
            None => drop(self.store.apply(&request)),
        }
    }

    fn on_timeout(&mut self, (): (), _: &mut Io<'_, Self>) {
        for request in self.backlog.take().unwrap_or_default() {
            self.store.apply(&request);
        }
    }
}

#[test]
#[ignore = "long"]
fn stale_reads_pass_under_a_weaker_consistency() {
    let plan = TestPlan {
        faults: Faults::Families(Vec::new()),
        nodes: Some(2),
        runs: 3,
        time_limit: Duration::from_secs(4),
        ..TestPlan::new(Workload::builtin(BuiltinWorkload::Append))
    };
    assert_contains(&failure(|| plan.check::<Lagging>()), &["lagging broke a promise"]);
    TestPlan { consistency: Consistency::Eventual, ..plan }.check::<Lagging>();
}

#[test]
#[ignore = "long"]
fn a_protocol_that_loses_writes_is_not_sequentially_consistent() {
    let plan = TestPlan { consistency: Consistency::Sequential, ..cell::plan(skipped::by_size(5, 200)) };
    plan.check::<CasPaxos>();
    let plan = TestPlan { runs: 200, ..plan };
    let message =
        failure(|| plan.check_with(|records, _| CasPaxos::new(Some(Mistake::TakesLastReply), records)));
    assert_contains(&message, &["cas-paxos broke a promise", "No order keeps the calls of each client"]);
}

#[test]
fn a_workload_file_has_rules_instead_of_a_consistency() {
    let workload = workload_of("operations.Read = {}\nrules = [{ grows = 'Read' }]");
    let plan = TestPlan { consistency: Consistency::Sequential, ..cell::sized(1, workload) };
    assert_contains(&failure(|| plan.check::<CasPaxos>()), &["the rules of its file say what must hold"]);
}
