//! The cells of a worker. Each is prepared at its first job, because a search runs few of those that it has.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::rc::Rc;

use engine::config::template::CaseTemplate;
use engine::config::test::SystemUnderTest;
use trials::config::settings::SettingsError;
use trials::{Registry, RunOptions, Settings};

pub(super) struct Cells<'a> {
    registry: &'a Registry,
    settings: Vec<Settings>,
    /// See [`Setup::origins`](crate::job::Setup).
    origins: BTreeMap<PathBuf, PathBuf>,
    prepared: BTreeMap<usize, Rc<Cell>>,
    systems: BTreeMap<String, SystemUnderTest>,
}

/// What the cases of a cell are made from, and how they are run.
pub(super) struct Cell {
    pub(super) template: CaseTemplate,
    pub(super) options: RunOptions,
}

impl<'a> Cells<'a> {
    pub(super) const fn new(
        settings: Vec<Settings>,
        origins: BTreeMap<PathBuf, PathBuf>,
        registry: &'a Registry,
    ) -> Self {
        Self { registry, settings, origins, prepared: BTreeMap::new(), systems: BTreeMap::new() }
    }

    pub(super) fn get(&mut self, index: usize) -> io::Result<Rc<Cell>> {
        if !self.prepared.contains_key(&index) {
            let cell = self.prepare(index).map_err(io::Error::other)?;
            self.prepared.insert(index, Rc::new(cell));
        }
        Ok(Rc::clone(&self.prepared[&index]))
    }

    fn prepare(&mut self, index: usize) -> Result<Cell, SettingsError> {
        let settings = &self.settings[index];
        let name = settings.system.to_string();
        if !self.systems.contains_key(&name) {
            let system = self.registry.installed(&settings.system);
            let system = system.map_err(|error| SettingsError::of_system(&settings.system, &error))?;
            self.systems.insert(name.clone(), system);
        }
        let mut template = settings.template_of(self.systems[&name].clone())?;
        if let Some(origin) = settings.system.manifest().and_then(|copy| self.origins.get(copy.parent()?)) {
            template.test.origin = Some(origin.clone());
        }
        Ok(Cell { template, options: RunOptions { pcap: settings.pcap, ..RunOptions::SILENT } })
    }
}
