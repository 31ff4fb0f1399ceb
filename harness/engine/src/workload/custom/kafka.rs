//! Generates the operations on Kafka-style logs: the load, and the final polls that read every log to its end.

mod final_polls;
mod load;
mod requests;

pub(super) use self::load::{LogLoad, Sizes};
