//! Systems whose operations take seconds.

use super::{Model, SECOND};

#[test]
fn the_first_fault_waits_for_an_answer_and_then_outlasts_two_operations() {
    for nemesis in ["connection", "packet", "clock", "partition", "pause"] {
        let mut model = Model::new(nemesis, 3, 1);
        model.latency = 4 * SECOND;
        model.run();
        let begin = model.begun[0];
        assert!(model.latency <= begin, "{nemesis}");
        assert!(begin + 2 * model.latency < model.first_end.unwrap(), "{nemesis}");
    }
}
