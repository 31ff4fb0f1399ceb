//! What the keys `tests`, `templates` and `setup-complete` mean for a whole system.

use std::path::PathBuf;

use contract::program_files::inside;

use super::{Lifetime, Manifest, Service, TestEntry};

impl Manifest {
    /// Whether operations can be sent to the system.
    pub fn has_client(&self) -> bool {
        self.protocol.is_some() || self.client.is_some()
    }

    /// Whether its nodes can run test commands, and offer their programs what Antithesis does.
    pub fn may_have_tests(&self) -> bool {
        self.setup_complete.is_some() || self.services.iter().any(Service::may_have_tests)
    }

    /// The files and directories beside the manifest that programs of the machine need, although no command names them.
    pub(crate) fn included(&self) -> Vec<PathBuf> {
        let on_machine = self.services.iter().filter(|service| service.image.is_none());
        let templates = on_machine.flat_map(|service| &service.templates);
        let of_versions = self.services_of_all_versions().flat_map(|service| &service.directory);
        self.include.iter().chain(&self.proto).chain(templates).chain(of_versions).cloned().collect()
    }
}

impl Service {
    /// Makes the command of a test service one of its `tests`, unless an entry there already stands for it.
    pub(super) fn list_own_test(&mut self) {
        if self.lifetime == Lifetime::Test && self.tests.values().all(|entry| entry.run.is_some()) {
            self.tests.entry(self.name.clone().unwrap_or_default()).or_insert(TestEntry::OF_SERVICE);
        }
    }

    /// The first test or template that is not allowed: its key, and a sentence that says why.
    pub(super) fn first_invalid_test(&self) -> Option<(&'static str, String)> {
        if let Some(error) = self.tests.iter().find_map(|(name, entry)| entry.first_error(name)) {
            return Some(("tests", error));
        }
        if self.lifetime != Lifetime::Test
            && let Some((name, _)) = self.tests.iter().find(|(_, entry)| entry.run.is_none())
        {
            return Some(("tests", format!("the test {name} has no `run`")));
        }
        self.templates.iter().enumerate().find_map(|(index, path)| {
            let message = if inside(path).is_none() {
                format!("the template {path:?} is not a directory below that of the manifest")
            } else if self.templates[..index].iter().any(|other| other.file_name() == path.file_name()) {
                format!("the template {path:?} has the same name as another one")
            } else {
                return None;
            };
            Some(("templates", message))
        })
    }

    fn may_have_tests(&self) -> bool {
        self.image.is_some() || !self.tests.is_empty() || !self.templates.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wrong_test_is_refused_with_its_line() {
        for (line, expected) in [
            ("tests.a = ' '", "the command of the test a is empty"),
            ("tests.'a/b' = 'c'", "\"a/b\" is not a name for a test"),
            ("tests.a = 3", "invalid type: integer `3`, expected a command, or a table"),
            ("tests.a = { run = 'b', kind = 'often' }", "unknown variant `often`"),
            ("tests.a = { run = 'b', inconclusive = [0] }", "the exit code 0 of the test a cannot be"),
            ("tests.a = 'b {nmae}'", "{nmae} is not a known placeholder"),
            ("templates = ['/opt/main']", "the template \"/opt/main\" is not a directory below"),
            ("templates = ['a/main', 'b/main']", "the template \"b/main\" has the same name"),
        ] {
            let error = Manifest::parse("x.toml", &format!("run = 'a'\n{line}")).unwrap_err().to_string();
            assert!(error.starts_with(&format!("x.toml, line 2: {expected}")), "{error}");
        }
    }
}
