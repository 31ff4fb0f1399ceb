//! Chooses the checker for what a system promises.

use contract::Delivery;
use histories::checker::delivery::{AtLeastOnce, Sequence};
use histories::checker::eventual::Eventual;
use histories::checker::sequential::Sequential;
use histories::promise::Consistency;
use histories::transactions::Start;
use histories::{Checker, Linearizable, ModelName};

use crate::judge::transactions::Transactions;

/// The checker for objects that behave like `model`. Their initial values are those that the history states, or else empty.
pub fn for_consistency(consistency: Consistency, model: ModelName) -> Box<dyn Checker> {
    match consistency {
        Consistency::Linearizable => Box::new(Linearizable::new(model)),
        Consistency::Sequential => Box::new(Sequential::new(model)),
        Consistency::Eventual => Box::new(Eventual),
        Consistency::Isolation(_) | Consistency::Between(_) => {
            Box::new(Transactions { consistency, start: Start::Empty })
        }
    }
}

/// The checker for queues that promise `delivery`.
pub fn queue_checker(delivery: Delivery) -> Box<dyn Checker> {
    match delivery {
        Delivery::InOrder | Delivery::ExactlyOnce => Box::new(Linearizable::new(delivery.model())),
        Delivery::AtLeastOnce => Box::new(AtLeastOnce { sequence: Sequence::Any }),
        Delivery::AtLeastOnceInOrder => Box::new(AtLeastOnce { sequence: Sequence::Kept }),
    }
}
