//! The file `test.toml` of a run. Users may edit it, and other builds may have written it.

use std::fmt::Display;
use std::io::{self, Write};
use std::ops::Range;
use std::path::{Path, PathBuf};

use contract::Conditions;
use histories::plain;
use record::store::RunDirectory;
use record::store::files;
use serde::Deserialize;
use toml::Spanned;
use toml::de::{DeTable, DeValue, Deserializer};

use crate::SystemLookup;
use crate::SystemName;
use crate::config::field_names;
use crate::config::migrate::Generator;
use crate::config::test::{Test, VERSION};
use crate::workload::custom::CustomWorkload;

/// How the file names the copies in its own directory, so that the directory can be moved.
const SYSTEM_HERE: &str = "./system";
const WORKLOAD_HERE: &str = "./workload";

/// A name of this length may have two typos, a shorter one only one.
const LONG_NAME: usize = 6;

/// A file that has been parsed. Its system and its workload have not been loaded.
#[derive(Debug)]
pub struct TestFile {
    pub test: Test<SystemName, PathBuf>,
    /// Whether a build with an older generator has written it.
    pub is_of_older_generator: bool,
    source: Source,
    /// Where the file has settings that this build does not know.
    unknown_settings: Vec<Range<usize>>,
}

#[derive(Debug)]
struct Source {
    directory: RunDirectory,
    text: String,
}

/// The build that wrote a file.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Writer {
    version: String,
}

impl TestFile {
    /// Reads the file of the run in `directory`, and no other.
    ///
    /// # Errors
    /// When it cannot be read, or has an error; the message names the line.
    pub fn read(directory: &RunDirectory) -> io::Result<Self> {
        Self::parse(directory, fs_err::read_to_string(directory.test())?)
    }

    /// Writes it back, after its test was changed.
    ///
    /// # Errors
    /// When it cannot be written.
    pub fn rewrite(&self) -> io::Result<()> {
        files::write(&self.source.directory.test(), toml::to_string(&self.test).map_err(invalid)?)
    }

    fn parse(directory: &RunDirectory, text: String) -> io::Result<Self> {
        let writer: Writer = toml::from_str(&text).unwrap_or_default();
        let source = Source { directory: directory.clone(), text };
        if version(VERSION) < version(&writer.version) {
            let newer = writer.version;
            let reason =
                format!("tribunal {newer} wrote it, and this is {VERSION}, which may not know all of it");
            return Err(source.error(None, &reason));
        }
        let problem = |error: toml::de::Error| source.error(error.span(), &error.message());
        let mut table = DeTable::parse(&source.text).map_err(problem)?;
        let mut unknown_settings =
            remove_unknown(table.get_mut(), field_names::of::<Test<SystemName, PathBuf>>());
        if let Some(DeValue::Table(conditions)) = table.get_mut().get_mut("conditions").map(Spanned::get_mut)
        {
            unknown_settings.extend(remove_unknown(conditions, field_names::of::<Conditions>()));
        }
        let test = Test::deserialize(Deserializer::from(table)).map_err(problem)?;
        let is_of_older_generator = test.generator < Generator::CURRENT;
        Ok(Self { test: test.migrated(), is_of_older_generator, source, unknown_settings })
    }

    /// The test with its system from `registry`, and with its workload.
    ///
    /// # Errors
    /// When either cannot be loaded, or the settings contradict each other.
    pub fn load(self, registry: &dyn SystemLookup) -> io::Result<Test> {
        let Self { test, source, unknown_settings, .. } = self;
        for span in unknown_settings {
            if test.commit == registry.commit() {
                return Err(source.error(Some(span), &"unknown field"));
            }
            let warning = source.error(Some(span), &"ignored, because this build has no such setting");
            // If standard error is closed, the case still runs.
            drop(writeln!(io::stderr(), "warning: {}", plain(&warning.to_string())));
        }
        let mut name = source.system(&test.system);
        // Of a case, only the settings and the schedule may have been kept.
        if let Some(origin) = &test.origin
            && name.manifest().is_some_and(|copy| !copy.exists())
            && origin.is_file()
        {
            name = origin.as_path().into();
        }
        let system = registry.look_up(&name);
        let system = system.map_err(|error| source.error(source.span_of("system"), &error))?;
        let custom = test.own.as_deref().map(|path| CustomWorkload::load(&source.workload(path))).transpose();
        let custom = custom.map_err(|error| source.error(source.span_of("workload-file"), &error))?;
        let test = test.with(system, custom);
        test.check().map_err(|error| source.error(None, &error))?;
        Ok(test)
    }
}

/// Writes `test` to `directory`, with copies of the files of its system and of its workload.
///
/// # Errors
/// When a file cannot be written.
pub fn write(test: &Test, run: &RunDirectory) -> io::Result<()> {
    let here = |directory: &str, copy: &Path| Path::new(directory).join(copy.file_name().unwrap_or_default());
    let system = match test.system.save(&run.system())? {
        Some(manifest) => SystemName::from(here(SYSTEM_HERE, &manifest).as_path()),
        None => SystemName::of(&*test.system),
    };
    let custom = match &test.own {
        Some(custom) => Some(here(WORKLOAD_HERE, &custom.copy_to(&run.workload())?)),
        None => None,
    };
    let mut stored = test.clone().with(system, custom);
    stored.origin = stored.origin.or_else(|| test.system.manifest());
    files::write(&run.test(), toml::to_string(&stored).map_err(invalid)?)
}

impl Source {
    /// Where the system is now that the file calls `name`.
    fn system(&self, name: &SystemName) -> SystemName {
        let Some(written) = name.manifest() else { return name.clone() };
        if let Ok(inside) = written.strip_prefix(SYSTEM_HERE) {
            return SystemName::from(self.directory.system().join(inside).as_path());
        }
        // Earlier versions wrote the absolute path. If the run was moved, its manifest is still in its own directory.
        let copy = self.directory.system().join(written.file_name().unwrap_or_default());
        if written.is_file() || !copy.is_file() { name.clone() } else { SystemName::from(copy.as_path()) }
    }

    fn workload(&self, written: &Path) -> PathBuf {
        match written.strip_prefix(WORKLOAD_HERE) {
            Ok(inside) => self.directory.workload().join(inside),
            Err(_) => written.to_owned(),
        }
    }

    fn span_of(&self, key: &str) -> Option<Range<usize>> {
        Some(DeTable::parse(&self.text).ok()?.get_ref().get(key)?.span())
    }

    /// An error about the bytes at `span`, or about the whole file.
    fn error(&self, span: Option<Range<usize>>, reason: &impl Display) -> io::Error {
        let line = span.and_then(|span| {
            let number = self.text.get(..span.start)?.matches('\n').count();
            Some(format!(", line {}: {}", number + 1, self.text.lines().nth(number)?.trim()))
        });
        invalid(format!("{}{}: {reason}", self.directory.test().display(), line.unwrap_or_default()))
    }
}

/// Removes from `table` the settings that are not `known`, and returns where they were. One that looks like a typo stays, and is
/// reported as an error.
fn remove_unknown(table: &mut DeTable<'_>, known: &[&str]) -> Vec<Range<usize>> {
    let is_unknown = |key: &str| !known.iter().any(|name| resembles(key, name));
    let unknown: Vec<_> = table.keys().filter(|key| is_unknown(key.get_ref())).cloned().collect();
    for key in &unknown {
        table.remove(key);
    }
    unknown.iter().map(Spanned::span).collect()
}

/// Whether `key` is `name`, or a typo of it.
fn resembles(key: &str, name: &str) -> bool {
    let typos_max = if name.len() < LONG_NAME { 1 } else { 2 };
    strsim::damerau_levenshtein(&key.to_lowercase().replace('_', "-"), name) <= typos_max
}

/// Parses a version such as `0.1.0` into a form that can be compared.
fn version(text: &str) -> Vec<u64> {
    text.split('.').map_while(|part| part.parse().ok()).collect()
}

pub(crate) fn invalid(error: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::BuiltinSystems;

    /// A test that another build wrote, with `line` instead of the line of the same field, or in addition.
    fn read(line: &str) -> Result<TestFile, String> {
        let test = Test { commit: "another".to_owned(), ..crate::fixtures::test("pb") };
        let field = line.split(' ').next().expect("a line has a field");
        let text = toml::to_string(&test).expect("a test can be written");
        let others: Vec<&str> = text.lines().filter(|other| !other.starts_with(field)).collect();
        let text = format!("{line}\n{}", others.join("\n"));
        TestFile::parse(&RunDirectory::open("run"), text).map_err(|error| error.to_string())
    }

    #[test]
    fn a_test_is_read_without_its_system_and_its_workload() {
        let file = read("system = \"./system/gone.toml\"\nworkload-file = \"./workload/gone.toml\"").unwrap();
        assert_eq!(file.test.system, "./system/gone.toml".into());
        let error = file.load(&BuiltinSystems).unwrap_err().to_string();
        assert!(error.contains("line 1: system = ") && error.contains("run/system/gone.toml"), "{error}");
    }

    #[test]
    fn fields_that_only_another_build_knows_are_ignored() {
        let load = |line: &str| read(line).unwrap().load(&BuiltinSystems);
        assert!(load("weather = \"rain\"").is_ok());
        assert!(load("weather = [\n\"rain\",\n]\nseason.name = 1\nseason.length = 2").is_ok());
        let own = format!("commit = \"{}\"\nweather = \"rain\"", BuiltinSystems.commit());
        let typed = load(&own).unwrap_err().to_string();
        assert!(typed.contains("line 2: weather = \"rain\": unknown field"), "{typed}");
    }

    #[test]
    #[ignore = "long"]
    fn a_misspelt_field_is_refused_whichever_build_wrote_the_rest() {
        for line in ["flaws = \"x\"", "Flaw = \"x\"", "lease = 3", "consistancy = \"eventual\""] {
            let error = read(line).unwrap_err();
            assert!(error.contains(&format!("line 1: {line}: unknown field")), "{error}");
        }
    }

    #[test]
    fn the_choices_of_an_older_test_follow_from_its_seed() {
        let test = Test { seed: 35, ..crate::fixtures::test("pb") };
        let text = toml::to_string(&test).unwrap().replace("generator = 13", "generator = 12");
        let older = TestFile::parse(&RunDirectory::open("run"), text).unwrap();
        assert!(older.is_of_older_generator);
        assert_eq!(older.test.generator, Generator::CURRENT);
        assert_eq!(older.test.choices.start, 2);
        assert!(read("generator = 14").unwrap_err().contains("generator 14 is unknown"));
    }

    #[test]
    fn a_test_of_a_newer_version_is_refused_in_words() {
        let error = read("version = \"0.10.0\"").unwrap_err();
        assert!(error.contains("test.toml: tribunal 0.10.0 wrote it, and this is"), "{error}");
        assert!(read("version = \"0.0.9\"").is_ok());
    }
}
