//! Workloads that users write themselves: a file says what clients do, and what must hold.
//!
//! In a history, an operation of such a workload is a `txn`. Its key is the name of the operation, and its value the argument.

mod amount;
mod answered;
mod code;
mod file;
mod generator;
mod generator_program;
#[cfg(feature = "secrets")]
mod hiding;
mod identity;
mod kafka;
mod lease;
mod numbers;
mod rules;
mod shipped;
mod template;
mod watch;
mod without_run;

use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::sync::Arc;
use std::{fmt, io};

use contract::Object;
use contract::test_commands::COMMANDS_WORKLOAD;
use contract::user_file::{ManifestError, is_manifest};
use histories::promise::Consistency;
use histories::{ModelName, plain};
use nemesis_policy::{UnknownName, toml_error};
use serde::{Deserialize, Serialize};

use self::kafka::Sizes;
use crate::workload::mix::{self, Mix, MixGenerator};
use crate::workload::register::REGISTER;
use crate::workload::{Definition, Recovered, Workload};

pub use code::{CODE_CONSISTENCIES, WorkloadCode};
pub use file::{File, Step};
pub use generator::CustomGenerator;
pub use rules::Rules;
pub use shipped::{SHIPPED, Shipped};

pub(crate) const CUSTOM: Definition = Definition {
    description: "what the file of the workload says",
    object: Object::Own,
    model: ModelName::MultiRegister,
    functions: &[],
    can_show: |consistency| consistency == Consistency::Linearizable,
    checkers: |criteria| {
        let workload = criteria.own.clone().expect("this workload has a file");
        if workload.is_code() {
            vec![Box::new(code::CodeChecker { workload, consistency: criteria.consistency })]
        } else {
            vec![Box::new(Rules(workload))]
        }
    },
    generator: |settings, rng| {
        let params = settings.params();
        let sizes = Sizes::of(&params);
        let workload = params.custom.clone().expect("a test that was checked has the file of its workload");
        if let Some(mix) = workload.file().mix() {
            return Box::new(MixGenerator::new(mix, &params, rng));
        }
        match workload.code() {
            Some(code) => code.generator(rng),
            None => Box::new(CustomGenerator::with_sizes(workload, params.seed, sizes, rng)),
        }
    },
    situations: &[],
    last_write: None,
    recovered: Recovered::Settled,
    operation_bytes: 128,
    ..REGISTER
};

/// A workload and the files beside it that its commands name.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(try_from = "PathBuf", into = "PathBuf")]
pub struct CustomWorkload(Arc<Source>);

#[derive(Debug)]
struct Source {
    path: PathBuf,
    text: String,
    file: File,
    /// The files beside it that its programs need.
    needed: Vec<PathBuf>,
    origin: Origin,
    /// Takes the place of the file's operations and rules.
    code: Option<Box<dyn WorkloadCode>>,
}

/// Where the text and the files of a workload come from.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(not(feature = "secrets"), expect(dead_code, reason = "no copy lacks anything"))]
enum Origin {
    /// From its own path.
    Itself,
    /// It is a copy without secrets, and they come from the original at this path.
    Original(PathBuf),
    /// It is a copy without secrets, whose original is gone or has changed.
    Lost,
}

impl Source {
    /// The directory with the files that its programs need.
    fn directory(&self) -> &Path {
        self.original().parent().unwrap_or(Path::new("/"))
    }

    fn original(&self) -> &Path {
        match &self.origin {
            Origin::Original(path) => path,
            Origin::Itself | Origin::Lost => &self.path,
        }
    }

    fn file_name(&self) -> &Path {
        self.path.file_name().unwrap_or_default().as_ref()
    }
}

impl CustomWorkload {
    /// Reads the file at `path`.
    ///
    /// # Errors
    /// When it cannot be read, or has an error; the message names the line.
    pub fn load(path: &Path) -> Result<Self, ManifestError> {
        let source = Self::read(path)?;
        #[cfg(feature = "secrets")]
        let source = source.with_secrets_of_original();
        #[cfg(feature = "secrets")]
        source.register_secrets();
        Ok(Self(Arc::new(source)))
    }

    fn read(path: &Path) -> Result<Source, ManifestError> {
        let name = path.display().to_string();
        let refused = |message| ManifestError { file: name.clone(), line: None, message };
        let unreadable = |error: io::Error| refused(format!("cannot be read: {error}"));
        let text = toml_error::read(path).map_err(unreadable)?;
        let file = File::parse(&name, &text)?;
        let path = path.canonicalize().map_err(unreadable)?;
        let directory = path.parent().unwrap_or(Path::new("/"));
        let needed = contract::program_files::needed_files(file.commands(), &file.include, directory)
            .map_err(|error| refused(error.to_string()))?;
        Ok(Source { path, text, file, needed, origin: Origin::Itself, code: None })
    }

    /// The shipped workload called `name`, without writing a file.
    pub fn shipped(name: &str) -> Option<Self> {
        let (file, text) = Shipped::all().find(|shipped| shipped.name == name)?.files[0];
        Some(Self::of_text(Path::new(file), text.to_owned()).expect("shipped workloads can be read"))
    }

    /// The shipped workload or the mix called `name`.
    pub fn named(name: &str) -> Option<Self> {
        Self::shipped(name).or_else(|| Some(Self::from(&Mix::of_names(mix::names_in(name)).ok()?)))
    }

    /// The shipped workload that has no clients.
    pub fn of_commands() -> Self {
        Self::shipped(COMMANDS_WORKLOAD).expect("it is shipped")
    }

    /// The workload whose file at `path` had this `text`, without the files beside it.
    pub(crate) fn of_text(path: &Path, text: String) -> Result<Self, ManifestError> {
        let file = File::parse(&path.display().to_string(), &text)?;
        Ok(Self(Arc::new(Source {
            path: path.to_owned(),
            text,
            file,
            needed: Vec::new(),
            origin: Origin::Itself,
            code: None,
        })))
    }

    /// The workload called `name` that `code` generates and judges. Every client does the operations `last` at the end.
    pub fn of_code(name: &str, last: Vec<Step>, code: impl WorkloadCode + 'static) -> Self {
        Self(Arc::new(Source {
            path: PathBuf::from(format!("{name}.toml")),
            text: "# This workload is written in Rust. Only the test that made this run can repeat or judge it.\n".to_owned(),
            file: File::with_only(last),
            needed: Vec::new(),
            origin: Origin::Itself,
            code: Some(Box::new(code)),
        }))
    }

    /// Whether it is written in Rust instead of in a file.
    pub(crate) fn is_code(&self) -> bool {
        self.0.code.is_some()
    }

    /// Whether it is a mix that was chosen by its name.
    fn is_named_mix(&self) -> bool {
        self.file().mix().is_some() && self.0.path.is_relative()
    }

    /// Whether it was chosen by the name of a shipped workload. The path of a file that was loaded is absolute.
    pub(super) fn is_shipped(&self) -> bool {
        Shipped::all().any(|shipped| self.0.path == Path::new(shipped.files[0].0))
    }

    fn code(&self) -> Option<&dyn WorkloadCode> {
        self.0.code.as_deref()
    }

    /// The text of the file.
    pub(crate) fn text(&self) -> &str {
        &self.0.text
    }

    /// The shell commands that its rules run to judge a history.
    pub fn judging_programs(&self) -> impl Iterator<Item = &str> {
        self.0.file.rules.iter().filter_map(|rule| match rule {
            file::Rule::Program(command) => Some(command.as_str()),
            _ => None,
        })
    }

    /// Its name: that of the file, without the extension.
    pub fn name(&self) -> String {
        self.0.path.file_stem().unwrap_or_default().to_string_lossy().into_owned()
    }

    /// What the file says.
    pub fn file(&self) -> &File {
        &self.0.file
    }

    /// The directory in which its commands run.
    pub fn directory(&self) -> &Path {
        self.0.directory()
    }

    /// Writes the file, and those that its programs need, to `directory`. Returns the copy.
    ///
    /// # Errors
    /// When a file cannot be read or written.
    pub fn save(&self, directory: &Path) -> io::Result<Self> {
        Self::load(&self.copy_to(directory)?).map_err(io::Error::other)
    }

    /// The same without loading the copy. Returns its path.
    pub(crate) fn copy_to(&self, directory: &Path) -> io::Result<PathBuf> {
        fs_err::create_dir_all(directory)?;
        contract::program_files::copy(&self.0.needed, self.directory(), directory)?;
        let path = directory.join(self.0.file_name());
        fs_err::write(&path, &self.0.text)?;
        #[cfg(feature = "secrets")]
        self.hide_secrets_in(directory)?;
        Ok(path)
    }
}

/// The workload that a user has chosen: one of this program, or a custom one.
#[derive(Debug, Clone)]
pub enum WorkloadChoice {
    Known(Workload),
    Own(CustomWorkload),
}

/// Why there is no such workload.
#[derive(Debug, thiserror::Error)]
pub enum NoWorkload {
    #[error(transparent)]
    Unknown(#[from] UnknownName),
    #[error(transparent)]
    File(#[from] ManifestError),
}

impl WorkloadChoice {
    /// The built-in or shipped workload called `name`. `log` is both, and means the built-in one.
    pub(super) fn single(name: &str) -> Option<Self> {
        name.parse().ok().map(Self::Known).or_else(|| CustomWorkload::shipped(name).map(Self::Own))
    }

    /// Its workloads, if it is a mix.
    pub fn mix(&self) -> Option<&Mix> {
        self.own()?.file().mix()
    }

    /// What kind of workload it is.
    pub const fn kind(&self) -> Workload {
        match self {
            Self::Known(workload) => *workload,
            Self::Own(_) => Workload::Own,
        }
    }

    /// The custom workload.
    pub const fn own(&self) -> Option<&CustomWorkload> {
        match self {
            Self::Known(_) => None,
            Self::Own(custom) => Some(custom),
        }
    }

    /// What `--workload` can be to choose it. A file is named by its absolute path, because other programs have other working directories.
    pub fn argument(&self) -> String {
        match self {
            Self::Known(workload) => workload.to_string(),
            Self::Own(custom) if custom.is_shipped() || custom.is_named_mix() => custom.name(),
            Self::Own(custom) => custom.0.path.display().to_string(),
        }
    }
}

impl FromStr for WorkloadChoice {
    type Err = NoWorkload;

    fn from_str(name: &str) -> Result<Self, NoWorkload> {
        if is_manifest(name) {
            return Ok(Self::Own(CustomWorkload::load(Path::new(name))?));
        }
        if name.contains(mix::SEPARATOR) {
            let refused = |message| ManifestError { file: plain(name), line: None, message };
            let mix = Mix::of_names(mix::names_in(name)).map_err(|error| refused(error.to_string()))?;
            return Ok(Self::Own(CustomWorkload::from(&mix)));
        }
        Self::single(name).ok_or_else(|| {
            let built_in = Workload::ALL.iter().map(|workload| workload.name());
            let shipped = Shipped::all().map(|it| it.name).filter(|name| name.parse::<Workload>().is_err());
            UnknownName::new("workload", name, built_in.chain(shipped)).into()
        })
    }
}

impl fmt::Display for WorkloadChoice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Known(workload) => workload.fmt(f),
            Self::Own(custom) => custom.fmt(f),
        }
    }
}

impl TryFrom<PathBuf> for CustomWorkload {
    type Error = ManifestError;

    fn try_from(path: PathBuf) -> Result<Self, ManifestError> {
        Self::load(&path)
    }
}

impl From<CustomWorkload> for PathBuf {
    fn from(workload: CustomWorkload) -> Self {
        workload.0.path.clone()
    }
}

impl PartialEq for CustomWorkload {
    fn eq(&self, other: &Self) -> bool {
        self.0.text == other.0.text
    }
}

impl fmt::Display for CustomWorkload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_copy_of_a_workload_has_its_programs_and_what_it_includes() {
        let directory = tempfile::tempdir().expect("there is room for temporary files");
        let path = directory.path().join("w.toml");
        let copy = directory.path().join("copy");
        let write =
            |name: &str, text: &str| fs_err::write(directory.path().join(name), text).expect("it is ours");
        write("w.toml", "program = 'python3 draw.py'\ninclude = ['shared.py']");
        write("draw.py", "import shared");
        let missing = CustomWorkload::load(&path).expect_err("a file is missing").to_string();
        assert!(missing.contains("include \"shared.py\" cannot be read"), "{missing}");
        write("shared.py", "");
        CustomWorkload::load(&path).expect("it is whole").save(&copy).expect("it can be copied");
        assert!(["w.toml", "draw.py", "shared.py"].iter().all(|name| copy.join(name).is_file()));
    }
}
