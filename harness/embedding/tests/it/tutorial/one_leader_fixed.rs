use tribunal_test::{BuiltinWorkload, Io, NodeId, Protocol, Request, Store, TestPlan, Workload};

/// The first node decides alone, and the others send clients to it.
struct OneLeader {
    store: Store,
}

impl Protocol for OneLeader {
    type Message = ();
    type Record = Request;
    type Timer = ();

    const NAME: &'static str = "one-leader";
    /// Without the first node nobody answers.
    const SPARES: Option<usize> = Some(0);

    fn start(records: Vec<Request>, io: &mut Io<'_, Self>) -> Self {
        let mut store = Store::default();
        for request in &records {
            store.apply(request);
        }
        if io.me() == io.nodes()[0] {
            io.lead();
        }
        Self { store }
    }

    fn on_request(&mut self, request: Request, io: &mut Io<'_, Self>) {
        let leader = io.nodes()[0];
        if io.me() != leader {
            return io.refuse(&request, Some(leader));
        }
        io.persist(request.clone());
        if let Some(answer) = self.store.apply(&request) {
            io.answer(&request, answer);
        }
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Io<'_, Self>) {}

    fn on_timeout(&mut self, (): (), _: &mut Io<'_, Self>) {}
}

#[test]
#[ignore = "long"]
fn nothing_is_lost() {
    TestPlan::new(Workload::builtin(BuiltinWorkload::Append)).check::<OneLeader>();
}
