//! The store: one directory for each run, and `latest` links. All files are readable without this program.

pub mod campaigns;
pub mod dedup;
pub mod file_list;
pub mod files;
pub mod layout;
pub mod node_output;
pub mod running;
pub mod scratch;
pub mod tidy;

use std::ffi::OsString;
use std::io::{self, BufWriter};
use std::path::{Path, PathBuf};

use fs_err::File;
use histories::format::archive_of;
use jiff::Timestamp;
use replication::NodeId;

use crate::finding::Ledger;
use crate::results::Results;
use crate::store::files::point;

/// In the directory of a run that was shrunk: a link to the run of the smallest case.
pub const SHRUNK: &str = "shrunk";

/// In the directory of a smallest case: a file with the relative path of the run that it was shrunk from. It may also be a link.
pub const ORIGINAL: &str = "original";

/// The directory of a store that has the campaigns.
pub const CAMPAIGNS: &str = "campaigns";

/// The format of the time with which the name of a run begins.
pub(crate) const NAME_TIME: &str = "%Y%m%dT%H%M%S%.3fZ";

/// The directory of all runs.
#[derive(Debug, Clone)]
pub struct Store {
    root: PathBuf,
}

/// The directory of one run.
#[derive(Debug, Clone)]
pub struct RunDirectory {
    path: PathBuf,
}

impl Store {
    /// The store at `root`. The directory is created with the first run.
    pub fn at(root: impl Into<PathBuf>) -> Self {
        Self { root: root.into() }
    }

    /// Its directory.
    pub fn root(&self) -> &Path {
        &self.root
    }

    /// Creates the directory of a run of this `kind` that started at `started`, and points `latest` to it.
    pub fn create(&self, kind: &str, seed: u64, started: Timestamp) -> io::Result<RunDirectory> {
        let name = format!("{}-{seed}", started.strftime(NAME_TIME));
        self.add(&Path::new(kind).join(name), |path| fs_err::create_dir(path))
    }

    /// Takes over a run of another store, and points `latest` to it.
    pub fn take(&self, run: &RunDirectory) -> io::Result<RunDirectory> {
        self.add(&run.name(), |path| fs_err::rename(&run.path, path))
    }

    /// Lets `make` put a directory at the path of the run called `name`, and points `latest` to it.
    fn add(&self, name: &Path, make: impl FnOnce(&Path) -> io::Result<()>) -> io::Result<RunDirectory> {
        let path = self.root.join(name);
        files::create_in_store(path.parent().unwrap_or(&self.root))?;
        make(&path)?;
        self.make_latest(name)?;
        Ok(RunDirectory { path })
    }

    /// Points `latest` to the run with this [name](RunDirectory::name).
    pub fn make_latest(&self, name: &Path) -> io::Result<()> {
        // Relative links survive moving the store.
        point(
            &self.root.join(name).with_file_name("latest"),
            Path::new(name.file_name().unwrap_or_default()),
        )?;
        point(&self.root.join("latest"), name)
    }

    /// Points all `latest` links to the newest runs that are left, and removes those for which there is none.
    pub fn repair_latest(&self) -> io::Result<()> {
        tidy::remove_links(self)?;
        tidy::finished_runs(&self.root)?.iter().try_for_each(|run| self.make_latest(&run.name()))
    }

    /// Points `latest` to a `run` that is further down in this directory, such as one of a campaign.
    pub fn point_latest_to(&self, run: &Path) -> io::Result<()> {
        let root = fs_err::canonicalize(&self.root)?;
        // A campaign may have been moved, or merged without the runs of its shards.
        let run = files::optional(fs_err::canonicalize(run))?;
        match run.as_deref().and_then(|run| run.strip_prefix(root).ok()) {
            Some(name) => point(&self.root.join("latest"), name),
            None => Ok(()),
        }
    }

    /// Finds a run of `tribunal crash` like [`Store::find`], and reads its results.
    pub fn find_crash_test(&self, name: &str) -> Option<(RunDirectory, Results)> {
        let directories = [PathBuf::from(name), self.root.join(name)].map(RunDirectory::open);
        let directory = directories
            .into_iter()
            .find(|directory| directory.results().is_file() && !directory.test().exists())?;
        let results = Results::read(&directory.results()).ok()?;
        results.crash_test.is_some().then_some((directory, results))
    }

    /// Finds a run by its directory, its name within the store or one of its campaigns, the name of its finding, or `latest`. The
    /// directory of a campaign stands for its first new failure.
    pub fn find(&self, name: &str) -> Option<RunDirectory> {
        let of_finding = std::iter::once_with(|| Ledger::of(&self.root).read().ok()?.get(name)?.run.clone());
        let subdirectories = |parent: PathBuf| tidy::directories(&parent).unwrap_or_default();
        // Each shard has its own `latest`.
        let campaigns = (!name.ends_with("latest")).then(|| self.root.join(CAMPAIGNS));
        let shards = campaigns.into_iter().flat_map(subdirectories).flat_map(subdirectories);
        [PathBuf::from(name), self.root.join(name)]
            .into_iter()
            .chain(of_finding.flatten())
            .chain(shards.map(|shard| shard.join("runs").join(name)))
            .map(|path| if path.join("plan.json").is_file() { path.join("latest") } else { path })
            .find(|path| path.join("test.toml").is_file())
            .map(|path| RunDirectory { path })
    }

    /// The journal of the run that [`Store::find`] finds for `path`. A file, or any other path, stands for itself.
    pub fn journal_of(&self, path: &Path) -> PathBuf {
        if path.is_file() {
            return path.to_owned();
        }
        let run = path.to_str().and_then(|name| self.find(name));
        run.as_ref().map_or_else(|| path.to_owned(), RunDirectory::journal)
    }
}

impl RunDirectory {
    /// The run in the existing directory `path`.
    pub fn open(path: impl Into<PathBuf>) -> Self {
        Self { path: path.into() }
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Its name within the store, by which [`Store::find`] finds it.
    pub fn name(&self) -> PathBuf {
        let names: Vec<_> = self.path.components().rev().take(2).collect();
        names.into_iter().rev().collect()
    }

    /// Links this run to `smaller`, the run of the smallest case that fails in the same way, and back. Relative links survive moving the
    /// store, so runs of different stores are not linked.
    pub fn link_shrunk(&self, smaller: &Self) -> io::Result<()> {
        let store = |directory: &Self| fs_err::canonicalize(directory.path.join("../.."));
        if store(self)? != store(smaller)? {
            return Ok(());
        }
        let from_run = |target: &Self| Path::new("../..").join(target.name());
        point(&self.path.join(SHRUNK), &from_run(smaller))?;
        // A symbolic link would close a cycle, in which programs that follow links go round.
        files::optional(fs_err::remove_file(smaller.path.join(ORIGINAL)))?;
        files::write(&smaller.path.join(ORIGINAL), from_run(self).to_string_lossy().as_bytes())
    }

    /// The run that this one was shrunk from, if that is still in the store.
    pub fn original(&self) -> Option<Self> {
        let file = self.path.join(ORIGINAL);
        let relative = fs_err::read_link(&file).or_else(|_| fs_err::read_to_string(&file).map(PathBuf::from));
        self.path.join(relative.ok()?).canonicalize().ok().map(Self::open)
    }

    /// `test.toml`: the settings.
    pub fn test(&self) -> PathBuf {
        self.path.join("test.toml")
    }

    /// `system/`: the manifest and programs of an external system.
    pub fn system(&self) -> PathBuf {
        self.path.join("system")
    }

    /// `workload/`: the file and programs of a custom workload.
    pub fn workload(&self) -> PathBuf {
        self.path.join("workload")
    }

    /// `schedule.toml`: the faults.
    pub fn schedule(&self) -> PathBuf {
        self.path.join("schedule.toml")
    }

    /// `journal.jsonl`: the record.
    pub fn journal(&self) -> PathBuf {
        self.path.join("journal.jsonl")
    }

    /// `run-log.json`: what the verdict depends on besides the journal.
    pub fn run_log(&self) -> PathBuf {
        self.path.join("run-log.json")
    }

    /// `results.json`: the judgement.
    pub fn results(&self) -> PathBuf {
        self.path.join("results.json")
    }

    /// `packets.pcapng`: all packets, for Wireshark.
    pub fn packets(&self) -> PathBuf {
        self.path.join("packets.pcapng")
    }

    /// `simulation.json`: what the programs of a simulated run did and read.
    pub fn simulation(&self) -> PathBuf {
        self.path.join("simulation.json")
    }

    /// `calls.bin`: a checksum of each of their system calls.
    pub fn call_checksums(&self) -> PathBuf {
        self.path.join("calls.bin")
    }

    /// `calls.log`: the system calls that a replay was asked to list.
    pub fn call_log(&self) -> PathBuf {
        self.path.join("calls.log")
    }

    /// `causality.json`: when its failure became inevitable.
    pub fn causality(&self) -> PathBuf {
        self.path.join("causality.json")
    }

    /// `clues.json`: what points to the cause of its failure.
    pub fn clues(&self) -> PathBuf {
        self.path.join("clues.json")
    }

    /// `features.json`: what it is compared by. A run fills this file if it exists when the run begins.
    pub fn features(&self) -> PathBuf {
        self.path.join("features.json")
    }

    /// `services.json`: what reached each service, if the system has several.
    pub fn services(&self) -> PathBuf {
        self.path.join("services.json")
    }

    /// `messages.jsonl`: the messages around the first thing that went wrong.
    pub fn messages(&self) -> PathBuf {
        self.path.join("messages.jsonl")
    }

    /// `certificate.jsonl`: the proof that the history is linearizable.
    pub fn certificate(&self) -> PathBuf {
        self.path.join("certificate.jsonl")
    }

    /// `certificate.append.jsonl`: the same for one workload of a mix.
    pub fn certificate_of_workload(&self, name: &str) -> PathBuf {
        self.path.join(format!("certificate.{name}.jsonl"))
    }

    /// `report.html`: the judgement as a page.
    pub fn report(&self) -> PathBuf {
        self.path.join("report.html")
    }

    /// `history.edn`: the history in Jepsen's format.
    pub fn edn(&self) -> PathBuf {
        self.path.join("history.edn")
    }

    /// The directory of a node: its output, its event log, its data.
    pub fn node(&self, node: NodeId) -> PathBuf {
        self.path.join(node.as_str())
    }

    /// The event log of a node.
    pub fn events(&self, node: NodeId) -> PathBuf {
        self.node(node).join("events.jsonl")
    }

    /// The file that exists while the run may have secrets in its logs, its data and its copy of the system.
    pub fn unfiltered_mark(&self) -> PathBuf {
        self.path.join(layout::UNFILTERED)
    }

    /// Creates the file for the journal. From then on the run counts as going on.
    pub fn create_journal(&self) -> io::Result<BufWriter<File>> {
        Ok(BufWriter::new(File::create_new(self.journal())?))
    }
}

/// [`Store::journal_of`] in the default store.
pub fn journal_of(path: &Path) -> PathBuf {
    Store::at("store").journal_of(path)
}

/// The certificate of the history at `path`: in the directory of its run, or next to the file. For a file in an archive it is next to the
/// archive.
pub fn certificate_of(path: &Path) -> PathBuf {
    let directory = RunDirectory::open(path.parent().unwrap_or(Path::new("")));
    if directory.test().is_file() {
        return directory.certificate();
    }
    let mut name = OsString::from(path);
    if let Some(archive) = archive_of(path) {
        let member = path.strip_prefix(archive).unwrap_or(path).to_string_lossy().replace('/', ".");
        name = OsString::from(archive);
        name.push(format!(".{member}"));
    }
    name.push(".certificate");
    name.into()
}
