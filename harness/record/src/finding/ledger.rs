//! `findings.json`: the catalog of a store.
//!
//! A writer holds a file lock from its read to its write, and replaces the file in one step. So commands can share a store, and may be
//! killed at any time.

use std::io;
use std::path::{Path, PathBuf};

use fs_err::File;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};

use super::{Catalog, Entry, FORMAT};
use crate::store::{CAMPAIGNS, files};
use crate::text::quoting::shell;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ledger {
    store: PathBuf,
}

#[derive(Serialize, Deserialize)]
struct Stored<T> {
    format: u32,
    findings: T,
}

impl Ledger {
    /// The ledger of a store. The directory `campaigns` shares that of the store around it.
    pub fn of(store: &Path) -> Self {
        let store = if store.ends_with(CAMPAIGNS) { store.parent().unwrap_or(store) } else { store };
        Self { store: if store == Path::new("") { Path::new(".") } else { store }.to_owned() }
    }

    /// What a command needs in order to find this ledger: ` --store DIRECTORY`, or nothing.
    pub fn store_option(&self) -> String {
        if self.store == Path::new("store") {
            String::new()
        } else {
            format!(" --store {}", shell(&self.store))
        }
    }

    pub fn read(&self) -> io::Result<Catalog> {
        let path = self.path();
        let Some(Stored { format, findings: IgnoredAny }) = files::optional(files::read_json(&path))? else {
            return Ok(Catalog::default());
        };
        if FORMAT < format {
            return Err(files::malformed(
                &path,
                &format_args!("a newer tribunal wrote it, in format {format}"),
            ));
        }
        let entries = files::read_json::<Stored<Vec<Entry>>>(&path)?.findings;
        let in_store = |entry: Entry| Entry { run: entry.run.map(|run| self.store.join(run)), ..entry };
        Ok(Catalog(entries.into_iter().map(|entry| (entry.finding.name.clone(), in_store(entry))).collect()))
    }

    /// Applies `change` to the catalog, and stores the result.
    pub fn update<T>(&self, change: impl FnOnce(&mut Catalog) -> T) -> io::Result<T> {
        files::create_in_store(&self.store)?;
        let lock = File::create(self.store.join("findings.lock"))?;
        // On a file system without locks, the later of two simultaneous writers wins.
        drop(lock.file().lock());
        let mut catalog = self.read()?;
        let result = change(&mut catalog);
        self.write(catalog)?;
        Ok(result)
    }

    fn write(&self, catalog: Catalog) -> io::Result<()> {
        // Relative paths survive moving the store.
        let store = fs_err::canonicalize(&self.store)?;
        let mut findings = Vec::from_iter(catalog.0.into_values());
        for entry in &mut findings {
            let run = entry.run.take().and_then(|run| run.canonicalize().ok());
            entry.run = run.map(|run| run.strip_prefix(&store).unwrap_or(&run).to_owned());
        }
        files::write(&self.path(), files::json(&Stored { format: FORMAT, findings })?)
    }

    fn path(&self) -> PathBuf {
        self.store.join("findings.json")
    }
}
