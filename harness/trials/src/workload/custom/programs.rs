//! Runs and copies the programs that a workload file names.

pub(super) use foreign::json::parse as parse_json;
pub(super) use foreign::line_protocol::{LineProtocol, stdout_of_while};
pub(super) use foreign::package::{copy, needed_files};
