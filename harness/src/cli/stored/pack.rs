//! `tribunal pack`: copies a run and its images to a directory that can be replayed elsewhere.

use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use clap::Args;
use contract::process_system::{Contents, SecretsAs};
use contract::system::SHARED_VOLUMES;
use engine::Case;
use engine::config::test_file::TestFile;
use engine::workload::custom::CustomWorkload;
use histories::plain;
use processes::hiding;
use record::exit_code::VALID;
use record::store::RunDirectory;
use record::store::layout::{NODE_DATA, SERIES_COUNTS, SERIES_PAGE};
use record::text::quoting::{path, shell};
use report::terminal;
use serde_json::json;
use trials::Registry;

use super::replay::find;
use super::replay::secrets::unset_variables;
use crate::cli::CliError;
use crate::cli::output::json::JsonArg;

/// The most files of the system that are named.
const FILES_MAX: usize = 30;

/// Which run to pack, and where.
#[derive(Debug, Args)]
#[command(after_help = "Example: tribunal pack latest --output lost-write")]
pub struct PackArgs {
    /// A run or a finding: its directory, or its name in the store
    #[arg(default_value = "latest")]
    run: String,
    /// Directory to create [default: the name of the run, with .pack]
    #[arg(short, long, value_name = "DIRECTORY")]
    output: Option<PathBuf>,
    /// Keep only the digests of the images, for somebody who has them
    #[arg(long)]
    no_images: bool,
    /// Directory in which runs are kept
    #[arg(long, default_value = "store")]
    store: PathBuf,
    #[command(flatten)]
    json: JsonArg,
}

impl PackArgs {
    /// Writes the directory, and says how to replay it.
    pub fn execute(self, registry: &Registry) -> Result<u8, CliError> {
        self.json.reserve_stdout();
        let run = RunDirectory::open(fs_err::canonicalize(find(&self.store, &self.run)?.path())?);
        let case = Case::load(&run, registry).map_err(CliError::arguments)?;
        check_secrets_are_known(&case, &run)?;
        let named_after_run =
            || format!("{}.pack", run.path().file_name().unwrap_or_default().display()).into();
        let output = self.output.clone().unwrap_or_else(named_after_run);
        fs_err::create_dir(&output).map_err(CliError::arguments)?;
        if let Err(error) = self.write(&case, &run, &RunDirectory::open(&output)) {
            fs_err::remove_dir_all(&output)?;
            return Err(CliError::harness(error));
        }
        let system = case.test.system.as_processes().filter(|system| system.is_external());
        let needs = match system {
            Some(system) if !system.is_self_contained() => {
                ", and the programs of this machine that the manifest names"
            }
            Some(_) | None => "",
        };
        let images = if self.no_images { ", the images" } else { "" };
        let packed = system.map(|system| system.contents()).unwrap_or_default();
        let contents = contents(&packed);
        let names = Vec::from_iter(packed.needed_variables.iter().map(|name| plain(name))).join(", ");
        let variables = if names.is_empty() {
            names
        } else {
            format!("              the variables {names}, whose values are not in the pack\n")
        };
        terminal::print(&format!(
            "  packed      {}\n{contents}  needs       this build of tribunal{images}{needs}\n{variables}  next        tribunal replay {}\n",
            path(&output),
            shell(&output)
        ))?;
        let files = Vec::from_iter(packed.files.iter().map(|file| file.to_string_lossy()));
        self.json.print(
            &json!({"directory": output.to_string_lossy(), "files": files, "variables": packed.variables, "needed_variables": packed.needed_variables}),
        )?;
        Ok(VALID)
    }

    fn write(&self, case: &Case, run: &RunDirectory, pack: &RunDirectory) -> io::Result<()> {
        if fs_err::canonicalize(pack.path())?.starts_with(run.path()) {
            return Err(io::Error::other("the pack cannot lie in the directory of its run"));
        }
        let nodes = case.test.roster().all_nodes().into_iter().map(|node| run.node(node));
        let mut left_out = Vec::from_iter(nodes.flat_map(|node| NODE_DATA.map(|name| node.join(name))));
        left_out.extend([SHARED_VOLUMES, SERIES_PAGE, SERIES_COUNTS].map(|name| run.path().join(name)));
        copy(run.path(), pack.path(), &left_out, &run.system())?;
        // A replay would prefer whatever manifest lies at that path.
        let mut test = TestFile::read(run)?.test;
        test.origin = None;
        fs_err::write(pack.test(), toml::to_string(&test).map_err(io::Error::other)?)?;
        if let Some(workload) = &case.test.own {
            workload.hide_secrets_in(&pack.workload())?;
            CustomWorkload::forget_original(&pack.workload())?;
        }
        // The run may have been killed, or be from a version that hid less.
        hiding::finish(case, pack)?;
        let Some(system) = case.test.system.as_processes().filter(|system| system.is_external()) else {
            return Ok(());
        };
        system.write_secrets(&pack.system(), SecretsAs::NamesOnly)?;
        if self.no_images { Ok(()) } else { system.embed_images(&pack.system()) }
    }
}

/// The logs of a killed run may have the values of `pass-env`, which no file of the run names.
fn check_secrets_are_known(case: &Case, run: &RunDirectory) -> Result<(), CliError> {
    let unset = unset_variables(case);
    if unset.is_empty() || !run.unfiltered_mark().exists() {
        return Ok(());
    }
    Err(CliError::arguments(format!(
        "this run has not ended in order, and its logs may have secrets; set {} as in the run, so that the pack can hide them",
        plain(&unset.join(", "))
    )))
}

/// The rows that say what a pack gives away beside the run.
fn contents(Contents { variables, files, .. }: &Contents) -> String {
    // Hidden files and those at the top first, because secrets are usually among them.
    let mut files = Vec::from_iter(files);
    files.sort_by_key(|file| {
        (!file.file_name().unwrap_or_default().as_bytes().starts_with(b"."), file.iter().count())
    });
    let mut names = Vec::from_iter(files.iter().take(FILES_MAX).map(|file| path(file).to_string()));
    if FILES_MAX < files.len() {
        names.push(format!("and {} more in system/", files.len() - FILES_MAX));
    }
    let variables = Vec::from_iter(variables.iter().map(|name| plain(name)));
    let rows =
        [("variables", variables), ("files", names)].into_iter().filter(|(_, items)| !items.is_empty());
    let rows: String = rows.map(|(name, items)| format!("  {name:<11} {}\n", items.join(", "))).collect();
    if rows.is_empty() {
        rows
    } else {
        rows + "              They are in the pack, without the secrets that were recognised. Look for others before you share it.\n"
    }
}

/// Copies the files and directories in `from`. Programs may have written links, so only those below `system` are kept, as links.
fn copy(from: &Path, to: &Path, left_out: &[PathBuf], system: &Path) -> io::Result<()> {
    for entry in fs_err::read_dir(from)? {
        let entry = entry?;
        if left_out.contains(&entry.path()) {
            continue;
        }
        let kind = entry.file_type()?;
        let copied = to.join(entry.file_name());
        if kind.is_file() {
            fs_err::copy(entry.path(), copied)?;
        } else if kind.is_dir() {
            fs_err::create_dir(&copied)?;
            copy(&entry.path(), &copied, left_out, system)?;
        } else if kind.is_symlink() && from.starts_with(system) {
            symlink(fs_err::read_link(entry.path())?, copied)?;
        }
    }
    Ok(())
}
