//! Transactions on append-only lists, whose reads reveal the version order.

pub(crate) mod realtime_order;
pub(crate) mod versions;
pub(crate) mod weak_levels;
