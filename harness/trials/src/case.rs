//! A case: a test and its schedule of faults. It is everything needed to run a trial again.

use std::io::{self, Write};
use std::ops::Range;
use std::path::Path;

use histories::plain;
use jiff::Timestamp;
use nemesis::Schedule;
use nemesis::schedule::kills_expendable;
use record::files;
use record::store::{RunFolder, Store};
use serde::Deserialize;

use crate::hits::Hits;
use crate::test::{COMMIT, SystemOnTrial, Test, VERSION, WorldKind};

/// Everything needed to run a trial again.
#[derive(Debug, Clone, PartialEq)]
pub struct Case {
    pub test: Test,
    pub schedule: Schedule,
}

impl Case {
    /// Reads the case of the run in `folder`.
    ///
    /// # Errors
    /// When a file cannot be read, or has a mistake; the sentence names the file and the line.
    pub fn read(folder: &RunFolder) -> io::Result<Self> {
        let text = fs_err::read_to_string(folder.test())?
            .replace(MANIFESTS_HERE, &manifests_in(&folder.system()))
            .replace(WORKLOADS_HERE, &workloads_in(&folder.workload()));
        let text = found_again(text, &folder.system());
        let test = parse_test(&folder.test(), &text)?;
        let path = folder.schedule();
        let text = fs_err::read_to_string(&path)?;
        let mut schedule = test.parse_schedule(&path.display().to_string(), &text).map_err(invalid)?;
        if test.world == WorldKind::Sim && kills_expendable(&text) {
            schedule = Hits::read(folder)?.in_schedule(schedule, &test.roster());
        }
        Ok(Self { test, schedule })
    }

    /// Writes the case to the folder of a new run in `store`.
    ///
    /// # Errors
    /// When a file cannot be written.
    pub fn create_in(&self, store: &Store) -> io::Result<RunFolder> {
        let folder = store.create(&self.test.name(), self.test.seed, Timestamp::now())?;
        self.write(&folder).map(|()| folder)
    }

    /// Writes the case to `folder`, with the files of a system that is not part of this program.
    ///
    /// # Errors
    /// When a file cannot be written.
    pub fn write(&self, folder: &RunFolder) -> io::Result<()> {
        let system = match self.test.system.save(&folder.system())? {
            Some(manifest) => SystemOnTrial::look_up(&manifest.display().to_string()).map_err(invalid)?,
            None => self.test.system.clone(),
        };
        let own = self.test.own.as_ref().map(|own| own.save(&folder.workload())).transpose()?;
        let origin = self.test.origin.clone().or_else(|| self.test.system.manifest());
        let text = toml::to_string(&Test { system, own, origin, ..self.test.clone() }).map_err(invalid)?;
        let here = RunFolder::open(fs_err::canonicalize(folder.path())?);
        let text = text.replace(&manifests_in(&here.system()), MANIFESTS_HERE);
        files::write(&folder.test(), text.replace(&workloads_in(&here.workload()), WORKLOADS_HERE))?;
        files::write(&folder.schedule(), self.schedule.to_string())
    }
}

/// How the file names a manifest in its own folder, so that the folder can be moved.
const MANIFESTS_HERE: &str = "system = \"./system/";

fn manifests_in(systems: &Path) -> String {
    format!("system = \"{}/", systems.display())
}

/// The same for a workload of the user's own.
const WORKLOADS_HERE: &str = "workload-file = \"./workload/";

fn workloads_in(workloads: &Path) -> String {
    format!("workload-file = \"{}/", workloads.display())
}

/// Earlier versions wrote the whole path. If the run was moved, its manifest is still in its own folder.
fn found_again(text: String, systems: &Path) -> String {
    let line = text.lines().find_map(|line| line.strip_prefix("system = \"")?.strip_suffix('"'));
    let Some(written) = line.map(str::to_owned).filter(|path| path.ends_with(".toml")) else { return text };
    let name = Path::new(&written).file_name().unwrap_or_default();
    let here = systems.join(name);
    if Path::new(&written).is_file() || !here.is_file() {
        return text;
    }
    text.replacen(&written, &here.display().to_string(), 1)
}

fn parse_test(path: &Path, text: &str) -> io::Result<Test> {
    let text = &written_here(path, text)?;
    let place = |error: &toml::de::Error| {
        let before = text.get(..error.span()?.start)?;
        let number = before.matches('\n').count();
        Some(format!(", line {}: {}", number + 1, text.lines().nth(number)?.trim()))
    };
    let test: Test = toml::from_str(text).map_err(|error| {
        let place = place(&error).unwrap_or_default();
        invalid(format!("{}{place}: {}", path.display(), error.message()))
    })?;
    test.check().map_err(|error| invalid(format!("{}: {error}", path.display())))?;
    Ok(test)
}

/// The `text` of a test without the fields that only the build knows that wrote it, each of which gets a warning. An unknown field stays, and
/// is reported as a mistake, if this build wrote the rest or if it looks like a misspelt one.
fn written_here(path: &Path, text: &str) -> io::Result<String> {
    #[derive(Default, Deserialize)]
    #[serde(default)]
    struct Writer {
        version: String,
        commit: String,
    }
    let writer: Writer = toml::from_str(text).unwrap_or_default();
    if version(VERSION) < version(&writer.version) {
        let newer = writer.version;
        return Err(invalid(format!(
            "{}: tribunal {newer} wrote it, and this is {VERSION}, which may not know all of it",
            path.display()
        )));
    }
    let mut text = text.to_owned();
    if writer.commit == COMMIT {
        return Ok(text);
    }
    while let Some(field) = UnknownField::first_in(&text) {
        if field.is_misspelt {
            break;
        }
        let number = text[..field.line.start].matches('\n').count() + 1;
        let ignored = format!("{}, line {number}: {}", path.display(), text[field.line.clone()].trim());
        // If standard error is closed, the case still runs.
        drop(writeln!(
            io::stderr(),
            "warning: {}: ignored, because this build has no such setting",
            plain(&ignored)
        ));
        text.replace_range(field.line, "");
    }
    Ok(text)
}

/// The number of a version such as `0.1.0`, in a form that has the same order.
fn version(text: &str) -> Vec<u64> {
    text.split('.').map_while(|part| part.parse().ok()).collect()
}

/// A field that [`Test`] does not have.
struct UnknownField {
    line: Range<usize>,
    /// Whether its name is close to that of a known field.
    is_misspelt: bool,
}

impl UnknownField {
    fn first_in(text: &str) -> Option<Self> {
        let error = toml::from_str::<Test>(text).err()?;
        // The message is "unknown field `a`, expected one of `b`, `c`".
        let mut names = error.message().strip_prefix("unknown field ")?.split('`').skip(1).step_by(2);
        let name = names.next()?.to_lowercase().replace('_', "-");
        let is_close = |known: &str| {
            let typos_max = if known.len() < LONG_NAME { 1 } else { 2 };
            strsim::damerau_levenshtein(&name, known) <= typos_max
        };
        let is_misspelt = names.any(is_close);
        let at = error.span()?.start;
        let from = text[..at].rfind('\n').map_or(0, |end| end + 1);
        let to = text[at..].find('\n').map_or(text.len(), |end| at + end);
        Some(Self { line: from..to, is_misspelt })
    }
}

/// A name of this length may have two typos, a shorter one only one.
const LONG_NAME: usize = 6;

fn invalid(error: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A test that another build wrote, with `line` instead of the line of the same field, or in addition.
    fn read(line: &str) -> Result<Test, String> {
        let test = Test { commit: "another".to_owned(), ..crate::fixtures::test("pb") };
        let field = line.split(' ').next().expect("a line has a field");
        let text = toml::to_string(&test).expect("a test can be written");
        let others: Vec<&str> = text.lines().filter(|other| !other.starts_with(field)).collect();
        let text = format!("{line}\n{}", others.join("\n"));
        parse_test(Path::new("test.toml"), &text).map_err(|error| error.to_string())
    }

    #[test]
    fn fields_that_only_another_build_knows_are_ignored() {
        assert!(read("weather = \"rain\"").is_ok());
        let typed = read(&format!("commit = \"{COMMIT}\"\nweather = \"rain\"")).unwrap_err();
        assert!(typed.contains("line 2: weather = \"rain\": unknown field"), "{typed}");
    }

    #[test]
    fn a_misspelt_field_is_refused_whichever_build_wrote_the_rest() {
        for line in ["flaws = \"x\"", "Flaw = \"x\"", "lease = 3", "consistancy = \"eventual\""] {
            let error = read(line).unwrap_err();
            assert!(error.contains(&format!("line 1: {line}: unknown field")), "{error}");
        }
    }

    #[test]
    fn a_test_of_a_newer_version_is_refused_in_words() {
        let error = read("version = \"0.10.0\"").unwrap_err();
        assert!(error.contains("test.toml: tribunal 0.10.0 wrote it, and this is"), "{error}");
        assert!(read("version = \"0.0.9\"").is_ok());
    }
}
