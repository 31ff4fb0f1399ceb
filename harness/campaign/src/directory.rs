//! The directories of campaigns, and the files in them. Every file is written whole or not at all.

mod migrate;

use std::collections::BTreeMap;
use std::fs::TryLockError;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use contract::user_file::is_manifest;
use engine::SystemName;
use engine::config::test::SystemUnderTest;
use engine::workload::custom::CustomWorkload;
use fs_err::File;
use jiff::Timestamp;
use record::aggregate::shard::Shard;
use record::finding::Ledger;
use record::store::{RunDirectory, files};
use rustix::io::Errno;
use trials::finding::Subject;
use trials::{Registry, Settings};

use crate::lease::Lease;
use crate::plan::{Cell, Plan};
use crate::regressions;

/// The directory of a campaign.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CampaignDirectory {
    path: PathBuf,
    /// Where its findings are remembered.
    pub(crate) ledger: Option<Ledger>,
}

/// While it exists, no other process can work on the shard.
#[derive(Debug)]
pub(crate) enum Lock {
    /// A file lock. The kernel releases it when the process exits, however it exits.
    System { _file: File },
    /// A lease, on file systems without file locks.
    Claim(Lease),
}

/// The directory in that of a campaign with the external systems.
const SYSTEMS: &str = "systems";

/// How long the process that holds the lease on a shard may be inactive until another one takes over.
const LOCK_TIMEOUT: Duration = Duration::from_secs(20);

impl CampaignDirectory {
    pub fn at(path: impl Into<PathBuf>) -> Self {
        Self { path: path.into(), ledger: None }
    }

    /// The same directory, whose findings are remembered in `ledger`.
    pub fn with_ledger(self, ledger: Ledger) -> Self {
        Self { ledger: Some(ledger), ..self }
    }

    /// A new directory in `parent`.
    pub fn create_in(parent: &Path, now: Timestamp) -> io::Result<Self> {
        let name = now.strftime("%Y%m%dT%H%M%S%.3fZ").to_string();
        files::create_in_store(parent)?;
        match fs_err::create_dir(parent.join(&name)) {
            // Another campaign has begun in the same millisecond.
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
                Self::create_in(parent, now + Duration::from_millis(1))
            }
            created => created.map(|()| Self::at(parent.join(name))),
        }
    }

    /// Points the link `latest` beside this directory to it.
    ///
    /// # Panics
    /// When the directory has no name.
    pub fn make_latest(&self) -> io::Result<()> {
        let name = self.path.file_name().expect("the directory has a name");
        files::point(&self.path.with_file_name("latest"), Path::new(name))
    }

    /// The latest campaign in `parent`, if there is one.
    pub fn latest_in(parent: &Path) -> Option<Self> {
        let name = std::fs::read_link(parent.join("latest")).ok()?;
        Some(Self::at(parent.join(name)))
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    /// A recorded case that must not fail again.
    pub(crate) fn regression(&self, name: &str) -> RunDirectory {
        RunDirectory::open(self.path.join("regressions").join(name))
    }

    /// Copies the regressions in the directory `from`, and returns them by name. A regression of one of `systems` tests that system, and
    /// any other tests the system in this checkout.
    pub fn copy_regressions(
        &self,
        from: &Path,
        systems: &[SystemUnderTest],
        registry: &Registry,
    ) -> io::Result<BTreeMap<String, Subject>> {
        let mut subjects = BTreeMap::new();
        for name in regressions::list(from)?.into_keys() {
            let subject = Subject::at(&from.join(&name), |name| only_system(name, systems), registry)?;
            subject.save(&self.regression(&name), registry)?;
            subjects.insert(name, subject);
        }
        Ok(subjects)
    }

    /// The manifest from which each copy of [`Self::copy_systems`] was made.
    pub(crate) fn origins(&self, plan: &Plan) -> io::Result<BTreeMap<PathBuf, PathBuf>> {
        let copies = fs_err::canonicalize(&self.path)?.join(SYSTEMS);
        Ok(plan
            .goals
            .builds
            .keys()
            .enumerate()
            .map(|(number, origin)| (copies.join(number.to_string()), origin.into()))
            .collect())
    }

    /// Copies the manifests and programs of `systems`, and tests the copies. So other machines need nothing from outside the directory.
    pub fn copy_systems(&self, systems: &[SystemUnderTest], cells: &mut [Cell]) -> io::Result<()> {
        for (number, system) in systems.iter().enumerate().filter(|(_, system)| system.manifest().is_some()) {
            let directory = Path::new(SYSTEMS).join(number.to_string());
            let Some(copy) = system.save(&self.path.join(&directory))? else { continue };
            let copy = directory.join(copy.file_name().unwrap_or_default());
            let original = SystemName::of(&**system);
            for cell in cells.iter_mut().filter(|cell| cell.settings.system == original) {
                cell.settings.system = copy.as_path().into();
            }
        }
        self.copy_workloads(cells)?;
        self.copy_schedules(cells)
    }

    fn copy_schedules(&self, cells: &mut [Cell]) -> io::Result<()> {
        for (number, schedule) in
            cells.iter_mut().filter_map(|cell| cell.settings.schedule.as_mut()).enumerate()
        {
            let copy = Path::new(SYSTEMS).join(format!("schedule-{number}.toml"));
            fs_err::create_dir_all(self.path.join(SYSTEMS))?;
            files::write(&self.path.join(&copy), fs_err::read(&schedule)?)?;
            *schedule = copy;
        }
        Ok(())
    }

    fn copy_workloads(&self, cells: &mut [Cell]) -> io::Result<()> {
        let mut copies: BTreeMap<String, String> = BTreeMap::new();
        let workloads = cells.iter_mut().map(|cell| &mut cell.settings.workload);
        for file in workloads.filter(|name| is_manifest(name)) {
            if !copies.contains_key(file) {
                let own = CustomWorkload::load(Path::new(file)).map_err(io::Error::other)?;
                let directory = Path::new(SYSTEMS).join(format!("workload-{}", copies.len()));
                own.save(&self.path.join(&directory))?;
                let copy = directory.join(Path::new(file).file_name().unwrap_or_default());
                copies.insert(file.clone(), copy.display().to_string());
            }
            *file = copies[file].clone();
        }
        Ok(())
    }

    pub fn write_plan(&self, plan: &Plan) -> io::Result<()> {
        plan.write(&self.path.join("plan.json"))
    }

    /// Reads the plan.
    pub fn plan(&self) -> io::Result<Plan> {
        let mut plan = Plan::read(&self.path.join("plan.json"))?;
        let here = fs_err::canonicalize(&self.path)?;
        for cell in &mut plan.goals.cells {
            find_copies(&mut cell.settings, &here);
        }
        Ok(plan)
    }

    /// Writes a file with results of the campaign.
    pub fn write(&self, name: &str, text: &str) -> io::Result<()> {
        files::write(&self.path.join(name), text)
    }

    /// The results of a shard of `plan` so far. `None` before the work on it has begun.
    pub fn shard(&self, plan: &Plan, number: u64) -> io::Result<Option<Shard>> {
        let stored = files::optional(Shard::read(&self.of_shard(number).join("shard.json")))?;
        Ok(stored.map(|shard| migrate::with_injections(shard, plan)))
    }

    /// Writes the results of a shard of `plan`, with their origin.
    pub fn write_shard(&self, plan: &Plan, number: u64, shard: &Shard) -> io::Result<()> {
        fs_err::create_dir_all(self.of_shard(number))?;
        Shard { origin: plan.origin(number), ..shard.clone() }
            .write(&self.of_shard(number).join("shard.json"))
    }

    /// The store with the failing runs of a shard.
    pub(crate) fn runs(&self, number: u64) -> PathBuf {
        self.of_shard(number).join("runs")
    }

    /// Makes this process the only one that works on a shard, unless another one does.
    pub(crate) fn lock(&self, number: u64) -> io::Result<Lock> {
        let shard = self.of_shard(number);
        fs_err::create_dir_all(&shard)?;
        let file = File::create(shard.join("lock"))?;
        let lock = match file.file().try_lock() {
            Ok(()) => Some(Lock::System { _file: file }),
            Err(TryLockError::WouldBlock) => None,
            Err(TryLockError::Error(error)) if has_no_locks(&error) => {
                Lease::take(&shard.join("claim"), LOCK_TIMEOUT)?.map(Lock::Claim)
            }
            Err(TryLockError::Error(error)) => return Err(error),
        };
        lock.ok_or_else(|| io::Error::other(format!("another process is working on {}", shard.display())))
    }

    /// Whether another process of this machine is working on a shard.
    pub fn is_in_use(&self, number: u64) -> bool {
        File::open(self.of_shard(number).join("lock"))
            .is_ok_and(|lock| matches!(lock.file().try_lock(), Err(TryLockError::WouldBlock)))
    }

    fn of_shard(&self, number: u64) -> PathBuf {
        self.path.join(format!("shard-{number}"))
    }
}

/// Whether this value of `--workload` is a file that was copied to the directory of a campaign.
pub(crate) fn is_copy_of_workload(workload: &str) -> bool {
    Path::new(workload)
        .ancestors()
        .nth(2)
        .is_some_and(|copies| copies.ends_with(SYSTEMS) && copies.with_file_name("plan.json").is_file())
}

/// Gives `settings` the absolute paths of the files that were copied to the campaign in `directory`.
fn find_copies(settings: &mut Settings, directory: &Path) {
    let copy = |path: &Path| path.starts_with(SYSTEMS).then(|| directory.join(path));
    if let Some(manifest) = settings.system.manifest().and_then(copy) {
        settings.system = manifest.as_path().into();
    }
    if let Some(workload) = copy(Path::new(&settings.workload)) {
        settings.workload = workload.display().to_string();
    }
    if let Some(schedule) = settings.schedule.as_deref().and_then(copy) {
        settings.schedule = Some(schedule);
    }
}

/// Whether the file system does not lock files at all: NFS without its lock service, or Lustre without `flock`.
fn has_no_locks(error: &io::Error) -> bool {
    let errno = error.raw_os_error().map(Errno::from_raw_os_error);
    matches!(errno, Some(Errno::NOSYS | Errno::NOTSUP | Errno::NOLCK))
}

impl Lock {
    /// Shows processes on other machines that this one still works. Fails if another process has taken over.
    pub(crate) fn renew(&mut self) -> io::Result<()> {
        match self {
            Self::System { .. } => Ok(()),
            Self::Claim(claim) => claim.renew(),
        }
    }
}

/// The only one of the `systems` with this `name`. Among several, a regression tests its own manifest.
fn only_system(name: &str, systems: &[SystemUnderTest]) -> Option<SystemUnderTest> {
    match Vec::from_iter(systems.iter().filter(|system| system.name() == name))[..] {
        [only] => Some(only.clone()),
        _ => None,
    }
}
