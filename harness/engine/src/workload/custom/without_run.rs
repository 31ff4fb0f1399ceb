//! What `check` needs of a custom workload to judge a history that no run of it has recorded.

use super::CustomWorkload;
use super::file::Rule;

impl CustomWorkload {
    /// The names of its operations. `None` if a program or a rule draws them, or the rule `kafka` reads them.
    pub fn operation_names(&self) -> Option<Vec<&str>> {
        let file = self.file();
        let are_known = !file.has_generator() && file.log_rules().next().is_none();
        are_known.then(|| file.names().map(String::as_str).collect())
    }

    /// Whether a rule judges the final reads differently from the earlier ones.
    pub fn judges_final_reads(&self) -> bool {
        self.file().rules.iter().any(|rule| matches!(rule, Rule::Keeps(_) | Rule::Sum(_)))
    }
}
