//! `tribunal init`: writes the manifest and the client for testing a user's system.

use std::fs;
use std::io::{self, BufRead, IsTerminal, Write};
use std::path::{Path, PathBuf};

use clap::Args;
use engine::workload::custom::Shipped;
use foreign::scaffold::{self, Answers, Language, Storage};
use foreign::{Package, compose, shipped};
use nemesis_policy::{Crashes, UnknownName};
use record::text::quoting::shell;
use report::terminal::print;

use crate::cli::{CliError, project};

/// What the user says about the system. On a terminal, `init` asks for the rest.
#[derive(Debug, Args)]
#[command(
    after_help = "Examples: tribunal init\n          tribunal init --name kv --run './server --listen {ip}:7000' --nodes 3 --language go\n          \
                  tribunal init --from etcd\n          tribunal init compose.yaml"
)]
pub struct InitArgs {
    /// Compose file beside which to write what tribunal needs in addition
    #[arg(conflicts_with_all = ["name", "run", "nodes", "language", "storage", "crashes", "from", "workload", "directory"])]
    compose_file: Option<PathBuf>,
    /// Name of the system [default: kv]
    #[arg(long, help_heading = "System")]
    name: Option<String>,
    /// Command that runs one node; {name} and {ip} are replaced [default: an example server is written]
    #[arg(long, help_heading = "System")]
    run: Option<String>,
    /// Number of nodes [default: 3]
    #[arg(long, help_heading = "System")]
    nodes: Option<usize>,
    /// Language of the client [default: python]
    #[arg(long, value_parser = Language::ALL.map(Language::name), help_heading = "System")]
    language: Option<String>,
    /// Where a node keeps its data [default: disk]
    #[arg(long, value_parser = Storage::ALL.map(Storage::name), help_heading = "Promise")]
    storage: Option<String>,
    /// The crashes that the protocol survives: any, those of a minority at a time, permanent ones of a minority, or none [default: any; minority with --storage memory]
    #[arg(long, value_parser = Crashes::ALL.map(Crashes::name), help_heading = "Promise")]
    crashes: Option<String>,
    /// Copy the files of a system that tribunal has a manifest for (see: tribunal list systems)
    #[arg(long, conflicts_with_all = ["name", "run", "nodes", "language", "storage", "crashes"], help_heading = "Other files")]
    from: Option<String>,
    /// Write a workload instead, to copy and change: bank, broadcast, echo, g-counter, g-set, kafka, kafka-assign, kafka-txn, lease, log, pn-counter, unique-ids, watch or watch-progress
    #[arg(long, conflicts_with_all = ["name", "run", "nodes", "language", "storage", "crashes", "from"], help_heading = "Other files")]
    workload: Option<String>,
    /// Directory for the files
    #[arg(long = "directory", value_name = "DIRECTORY", default_value = ".", help_heading = "Output")]
    directory: PathBuf,
}

impl InitArgs {
    /// Writes the files.
    pub fn execute(self) -> Result<u8, CliError> {
        if let Some(path) = &self.compose_file {
            return beside_compose_file(path);
        }
        let files = match (&self.from, &self.workload) {
            (Some(name), _) => copied(name)?,
            (None, Some(name)) => {
                let shipped: Vec<Shipped> = Shipped::all().collect();
                owned(named("workload", name, &shipped, |known| known.name)?.files)
            }
            (None, None) => scaffold::files(&self.answers()?),
        };
        if let Some(path) = files.iter().map(|(name, _)| self.directory.join(name)).find(|path| path.exists())
        {
            return Err(CliError::arguments(format!(
                "{} exists already; nothing was written",
                path.display()
            )));
        }
        fs::create_dir_all(&self.directory)?;
        for (name, text) in &files {
            fs::write(self.directory.join(name), text)?;
        }
        let mut names: Vec<&str> = files.iter().map(|(name, _)| name.as_str()).collect();
        let manifest = self.directory.join(names[0]);
        if self.workload.is_none() {
            names.extend(add_project_file(&manifest)?);
        }
        let manifest = shell(manifest.strip_prefix(".").unwrap_or(&manifest));
        let next = match self.workload {
            Some(_) => format!(
                "tribunal run --system kv.toml --workload {manifest}, with the manifest of your system"
            ),
            None => format!("tribunal try {manifest}"),
        };
        print(&format!("wrote {}\nnext: {next}\n", names.join(", ")))?;
        Ok(0)
    }

    fn answers(&self) -> Result<Answers, CliError> {
        let name = ask(self.name.clone(), "Name of the system", "kv")?;
        if name.is_empty() || !name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_')) {
            return Err(CliError::arguments(format!(
                "--name {name:?}: a name consists of letters, digits and dashes"
            )));
        }
        let run = ask(self.run.clone(), "Command that runs one node (empty for an example server)", "")?;
        let nodes = ask(self.nodes.map(|nodes| nodes.to_string()), "Number of nodes", "3")?;
        let language =
            ask(self.language.clone(), "Language of the client (python, node, shell, go, rust)", "python")?;
        let nodes = nodes.parse().ok().filter(|nodes| 0 < *nodes);
        let nodes = nodes.ok_or_else(|| CliError::arguments("the number of nodes is at least 1"))?;
        let language = *named("language", &language, &Language::ALL, |known| known.name())?;
        let (storage, crashes) = self.promise(&run)?;
        Ok(Answers { name, run: (!run.is_empty()).then_some(run), nodes, language, storage, crashes })
    }

    /// What the server that `run` starts survives. Nobody is asked about the example server.
    fn promise(&self, run: &str) -> Result<(Storage, Crashes), CliError> {
        let of_example = |default: &str| run.is_empty().then(|| default.to_owned());
        let storage = self.storage.clone().or_else(|| of_example("disk"));
        let storage = ask(storage, "Where a node keeps its data (disk, memory)", "disk")?;
        let storage = *named("storage", &storage, &Storage::ALL, |known| known.name())?;
        let request = "Crashes that the protocol survives\n  any        any nodes crash and restart\n  \
                       minority   a minority is down or recovering at a time\n  \
                       permanent  a minority crashes, and never returns\n  none       no node crashes\nCrashes";
        let usual = storage.usual_crashes().name();
        let crashes = ask(self.crashes.clone().or_else(|| of_example(usual)), request, usual)?;
        Ok((storage, *named("kind of crashes", &crashes, &Crashes::ALL, |known| known.name())?))
    }
}

fn beside_compose_file(path: &Path) -> Result<u8, CliError> {
    if !contract::user_file::is_compose_file(path) {
        return Err(CliError::arguments(format!(
            "{}: the name of a Compose file ends with .yaml or .yml",
            path.display()
        )));
    }
    let manifest = path.with_extension("toml");
    if manifest.exists() {
        return Err(CliError::arguments(format!(
            "{} exists already; nothing was written",
            manifest.display()
        )));
    }
    fs::write(&manifest, compose::starter(path).map_err(|error| CliError::arguments(error.to_string()))?)?;
    let project = add_project_file(path)?.map(|name| format!("wrote {name}\n")).unwrap_or_default();
    print(&format!(
        "wrote {}; check the roles in it\n{project}next: tribunal try {}\n",
        manifest.display(),
        shell(path)
    ))?;
    Ok(0)
}

/// Writes the project's file beside `system`, unless there is one. Returns its name if it is new.
fn add_project_file(system: &Path) -> io::Result<Option<&'static str>> {
    let text = project::starter(&system.file_name().unwrap_or_default().to_string_lossy());
    match fs::File::create_new(system.with_file_name(project::FILE)) {
        Ok(mut file) => file.write_all(text.as_bytes()).map(|()| Some(project::FILE)),
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(None),
        Err(error) => Err(error),
    }
}

/// Asks the user for what was not `given`, if standard input is a terminal. An empty answer selects the default.
fn ask(given: Option<String>, request: &str, default: &str) -> io::Result<String> {
    if given.is_some() || !io::stdin().is_terminal() {
        return Ok(given.unwrap_or_else(|| default.to_owned()));
    }
    let hint = if default.is_empty() { String::new() } else { format!(" [{default}]") };
    print(&format!("{request}{hint}: "))?;
    io::stdout().flush()?;
    let mut answer = String::new();
    io::stdin().lock().read_line(&mut answer)?;
    Ok(if answer.trim().is_empty() { default.to_owned() } else { answer.trim().to_owned() })
}

/// The files of the shipped system called `name`, its manifest first.
fn copied(name: &str) -> Result<scaffold::Files, CliError> {
    let found = named("shipped system", name, &shipped::ALL, |known| known.name)?;
    let manifest = (format!("{}.toml", Package::shipped(found).name), found.manifest.to_owned());
    Ok([vec![manifest], owned(found.files)].concat())
}

fn owned(files: &[(&str, &str)]) -> scaffold::Files {
    files.iter().map(|(name, text)| ((*name).to_owned(), (*text).to_owned())).collect()
}

/// The one of `all` that is called `name`.
fn named<'a, T>(
    kind: &'static str,
    name: &str,
    all: &'a [T],
    of: fn(&T) -> &str,
) -> Result<&'a T, UnknownName> {
    all.iter().find(|known| of(known) == name).ok_or_else(|| UnknownName::new(kind, name, all.iter().map(of)))
}
