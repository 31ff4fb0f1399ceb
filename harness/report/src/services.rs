//! The services of a run, in a sentence each.

use histories::plain;
use record::services::ServiceSummary;
use record::store::RunDirectory;

/// Empty unless the system has several.
pub fn sentences(directory: &RunDirectory) -> Vec<String> {
    ServiceSummary::read_all(directory).iter().map(|service| plain(&service.to_string())).collect()
}
