//! Replays a run up to a moment, in order to look inside its nodes.
