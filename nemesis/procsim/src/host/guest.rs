//! Runs one more program on a host that runs.
