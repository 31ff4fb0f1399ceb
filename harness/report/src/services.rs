//! The services of a run, in a sentence each.

use histories::plain;
use record::services::ServiceSummary;
use record::store::{RunDirectory, files};

/// Empty unless the system has several.
pub fn sentences(directory: &RunDirectory) -> Vec<String> {
    let services: Vec<ServiceSummary> = files::read_json(&directory.services()).unwrap_or_default();
    services.iter().map(|service| plain(&service.to_string())).collect()
}
