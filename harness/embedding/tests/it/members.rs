//! A protocol whose members change.

use tribunal_test::{ClientTable, Family, Faults, Io, NodeId, Protocol, Request, TestPlan};

use crate::cell::{self, CellOp};
use crate::{assert_contains, failure};

/// The first member has the state, and hands it to the next one when it leaves. It survives no other fault.
struct Handover {
    state: Option<State>,
    keeps_cell: bool,
}

#[derive(Debug, Clone, Default, serde::Serialize, serde::Deserialize)]
struct State {
    epoch: u64,
    members: Vec<NodeId>,
    cell: u64,
    clients: ClientTable<u64>,
}

impl Protocol<CellOp> for Handover {
    type Message = State;
    type Record = ();
    type Timer = ();

    const NAME: &'static str = "handover";
    const SPARES: Option<usize> = Some(0);
    const CHANGES_MEMBERS: bool = true;
    const SOMETIMES: &'static [&'static str] = &["a handover"];

    fn start(_: Vec<()>, io: &mut Io<'_, Self, CellOp>) -> Self {
        let mut node = Self { state: None, keeps_cell: true };
        if io.me() == io.initial_members()[0] {
            node.state = Some(State { members: io.initial_members().to_vec(), ..State::default() });
            io.lead();
        }
        node
    }

    fn on_request(&mut self, request: Request<CellOp>, io: &mut Io<'_, Self, CellOp>) {
        let Some(state) = &mut self.state else { return io.refuse(&request, None) };
        if let Some(answer) = state.clients.apply(&request, |op| op.apply(&mut state.cell)) {
            io.answer(&request, answer);
        }
    }

    fn on_change_members(&mut self, members: &[NodeId], io: &mut Io<'_, Self, CellOp>) {
        let Some(mut state) = self.state.take_if(|state| state.members != members) else { return };
        state.epoch += 1;
        state.members = members.to_vec();
        io.report_members(state.epoch, members);
        if members[0] == io.me() {
            self.state = Some(state);
        } else {
            io.follow();
            io.send(members[0], state);
        }
    }

    fn on_message(&mut self, _: NodeId, mut state: State, io: &mut Io<'_, Self, CellOp>) {
        io.reached("a handover");
        if !self.keeps_cell {
            state.cell = 0;
        }
        io.report_members(state.epoch, &state.members);
        io.lead();
        self.state = Some(state);
    }

    fn on_timeout(&mut self, (): (), _: &mut Io<'_, Self, CellOp>) {}
}

#[test]
#[ignore = "long"]
fn a_change_of_members_that_loses_state_is_found() {
    let plan = TestPlan {
        faults: Faults::Families(vec![Family::Membership]),
        ..cell::plan(skipped::by_size(10, 200))
    };
    plan.check::<Handover>();
    let message = failure(|| {
        plan.check_with(|records, io| Handover { keeps_cell: false, ..Handover::start(records, io) })
    });
    assert_contains(&message, &["no order explains ", " -> 0. Proof: ", "has the members ["]);
}

#[test]
fn a_protocol_with_fixed_members_refuses_that_fault() {
    let plan = TestPlan { faults: Faults::Families(vec![Family::Membership]), ..cell::plan(1) };
    assert_contains(&failure(|| plan.check::<crate::story::Single>()), &["membership"]);
}
