//! What `check` needs of a custom workload to judge a history that no run of it has recorded.

use std::path::Path;

use super::file::Rule;
use super::{CustomWorkload, Shipped};

impl CustomWorkload {
    /// The `shipped` workload, without writing a file. `None` if a rule runs a program, which needs its files in a directory.
    #[must_use]
    pub fn embedded(shipped: &Shipped) -> Option<Self> {
        let (name, text) = shipped.files.first()?;
        let workload = Self::of_text(Path::new(name), (*text).to_owned()).ok()?;
        let needs_files = workload.judging_programs().next().is_some();
        (!needs_files).then_some(workload)
    }

    /// The names of its operations. `None` if a program draws them, or the rule `kafka` reads them.
    #[must_use]
    pub fn operation_names(&self) -> Option<Vec<&str>> {
        let file = self.file();
        let are_known = file.program.is_none() && file.log_rules().next().is_none();
        are_known.then(|| file.names().map(String::as_str).collect())
    }

    /// Whether a rule judges the final reads differently from the earlier ones.
    #[must_use]
    pub fn judges_final_reads(&self) -> bool {
        self.file().rules.iter().any(|rule| matches!(rule, Rule::Keeps(_) | Rule::Sum(_)))
    }
}
