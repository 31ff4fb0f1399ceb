//! Transactions on append-only lists, whose reads reveal the version order.

pub(crate) mod check;
mod earliest;
mod realtime_order;
pub(crate) mod versions;
mod weak_levels;
