//! A manifest with the files that it names: everything that is needed to repeat a run elsewhere.

mod collisions;
mod mounted;
mod secrets;
mod versions;

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;
use std::{fs, io};

use contract::process_system::SecretsAs;
use contract::program_files::{SEPARATORS, copy_file, create_parent, inside, needed_files};
use contract::system::ONLY_NEW_VERSION;
use contract::user_file::ManifestError;
use nemesis::programs::{Variables, program_directories};
use nemesis_policy::toml_error;
use traffic::Schema;

use self::mounted::Mounted;
use self::secrets::Secrets;
use crate::Manifest;
use crate::compose::{self, Converted};
use crate::image::{Builds, Images};
use crate::manifest::{CommandLine, Service};

pub use self::versions::OtherVersions;

/// A manifest with the files that it names.
#[derive(Debug, Clone)]
pub struct Package {
    /// Name of the system: its file name without `.toml`.
    pub name: String,
    pub manifest: Manifest,
    /// The path of the manifest. `None` if it is part of this program.
    pub path: Option<PathBuf>,
    /// Its directory.
    pub directory: Option<PathBuf>,
    pub images: Arc<Images>,
    /// What was assumed about its Compose file.
    pub notes: Vec<String>,
    /// With the values of its secrets.
    text: String,
    files: BTreeMap<PathBuf, Content>,
    secrets: Secrets,
}

/// Whether the files that are mounted in images are listed. They can be many.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Mounts {
    Listed,
    Skipped,
}

/// What a package has under a name.
#[derive(Debug, Clone)]
enum Content {
    Disk(PathBuf),
    Program(&'static str),
    Link(PathBuf),
    /// An empty one.
    Directory,
}

/// A shipped system: its manifest, and its other files by name.
#[derive(Debug, Clone, Copy)]
pub struct Shipped {
    pub name: &'static str,
    pub manifest: &'static str,
    pub files: &'static [(&'static str, &'static str)],
}

impl Package {
    /// Reads the manifest or the Compose file at `path`, and finds the files that it names.
    pub fn load(path: &Path) -> Result<Self, ManifestError> {
        let package = Self::read(path, Mounts::Listed)?;
        let refuse = |message| ManifestError { file: path.display().to_string(), line: None, message };
        let proto_files = package.proto_files().map_err(refuse)?;
        Schema::parse(proto_files.iter().map(|(name, text)| (name.as_str(), text.as_str())))
            .map_err(|error| refuse(format!("proto: {error}")))?;
        Ok(package)
    }

    /// The name and the text of each file of the key `proto`.
    pub(crate) fn proto_files(&self) -> Result<Vec<(String, String)>, String> {
        let read = |name: &PathBuf| {
            let path = self.directory.as_deref().unwrap_or(Path::new(".")).join(name);
            let text = toml_error::read(&path)
                .map_err(|error| format!("proto: {} cannot be read: {error}", name.display()))?;
            Ok((name.display().to_string(), text))
        };
        self.manifest.proto.iter().map(read).collect()
    }

    /// The same without the files that are mounted in images.
    pub(crate) fn load_without_mounts(path: &Path) -> Result<Self, ManifestError> {
        Self::read(path, Mounts::Skipped)
    }

    fn read(path: &Path, mounts: Mounts) -> Result<Self, ManifestError> {
        let refuse = |message| ManifestError { file: path.display().to_string(), line: None, message };
        let of_copy =
            Secrets::of_copy(path.parent().unwrap_or(path)).map_err(|error| refuse(error.to_string()))?;
        let mut converted = convert(path, of_copy.as_ref())?;
        let variables = std::mem::take(&mut converted.private_variables);
        let mut package = Self::with_named_files(path, converted)?;
        if mounts == Mounts::Listed {
            if let Some(collision) = package.collision_with_data() {
                return Err(refuse(collision));
            }
            package.notes.extend(package.note_on_links());
            package.add_mounted_files().map_err(refuse)?;
        }
        package.files.remove(Path::new(secrets::LIST));
        package.secrets = of_copy.unwrap_or_else(|| secrets::discover(&package, &variables));
        package.notes.extend(package.secrets.note());
        package.register_secrets();
        Ok(package)
    }

    /// From now on, this process hides them in all that it prints and stores.
    fn register_secrets(&self) {
        self.secrets.register();
        for (name, value) in Variables::named(&self.manifest.pass_env).0 {
            ::secrets::register_variable(&name, &value.to_string_lossy());
        }
    }

    fn with_named_files(path: &Path, converted: Converted) -> Result<Self, ManifestError> {
        let Converted { text, mut manifest, notes, builds, .. } = converted;
        let file = path.display().to_string();
        let refuse = |message: String| ManifestError { file: file.clone(), line: None, message };
        let path = path.canonicalize().map_err(|error| refuse(error.to_string()))?;
        let directory = path.parent().unwrap_or(Path::new("/")).to_owned();
        let references = manifest.services_of_all_versions().filter_map(|service| service.image.as_deref());
        let images = Arc::new(Images::new(&directory, references, builds));
        let found = needed_files(manifest.texts(), &manifest.included(), &directory)
            .map_err(|error| refuse(error.to_string()))?;
        // The whole directory may be included, also that of a run.
        let is_of_system = |file: &PathBuf| {
            let is_client_log = file.parent() == Some(record::store::layout::CLIENTS.as_ref())
                && file.extension() == Some("log".as_ref());
            !is_client_log && directory.join(file) != path
        };
        let mut files: BTreeMap<_, _> = found
            .into_iter()
            .filter(is_of_system)
            .map(|file| (file.clone(), Content::Disk(directory.join(file))))
            .collect();
        if manifest.upgrade.is_some() && directory.join(ONLY_NEW_VERSION).exists() {
            manifest.skip_old_version();
            files.insert(ONLY_NEW_VERSION.into(), Content::Program(""));
        }
        let name = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
        let secrets = Secrets::default();
        Ok(Self {
            name,
            manifest,
            path: Some(path),
            directory: Some(directory),
            images,
            notes,
            text,
            files,
            secrets,
        })
    }

    /// Programs of the machine follow links, so a run needs what they lead to.
    fn note_on_links(&self) -> Option<String> {
        let directory = self.directory.as_deref()?;
        let is_outside =
            |name: &&Path| directory.join(name).canonicalize().is_ok_and(|path| !path.starts_with(directory));
        let mut outside = self.files().filter(is_outside);
        let first = outside.next()?.display();
        let others = match outside.count() {
            0 => String::new(),
            count => format!(" and {count} more"),
        };
        Some(format!(
            "runs and packs get a copy of files from outside the directory, through links: {first}{others}"
        ))
    }

    fn add_mounted_files(&mut self) -> Result<(), String> {
        let directory = self.directory.as_deref().expect("it was loaded from a file");
        let manifest = PathBuf::from(format!("{}.toml", self.name));
        let with_images = || self.manifest.services.iter().filter(|service| service.image.is_some());
        // A missing source stands for an empty directory.
        let sources =
            with_images().flat_map(Service::bind_sources).filter(|source| directory.join(source).exists());
        let sources: BTreeSet<&PathBuf> =
            sources.chain(with_images().flat_map(|service| &service.templates)).collect();
        let mut mounted = Mounted::default();
        for source in sources {
            let name = inside(source).unwrap_or_default();
            let added = mounted.add(directory, &name, &manifest);
            added.map_err(|error| format!("./{} cannot be mounted: {error}", name.display()))?;
        }
        if !mounted.left_out.is_empty() {
            self.notes
                .push(format!("the mount of the whole directory leaves out {}", mounted.left_out.join(", ")));
        }
        mounted.files.append(&mut self.files);
        self.files = mounted.files;
        Ok(())
    }

    /// The system `shipped`, which is part of this program.
    ///
    /// # Panics
    /// When its manifest is invalid. A test reads all of them.
    pub fn shipped(shipped: &Shipped) -> Self {
        let manifest = Manifest::parse(shipped.name, shipped.manifest).expect("shipped manifests are tested");
        let file = |(name, text): &(&str, &'static str)| (PathBuf::from(name), Content::Program(text));
        Self {
            name: shipped.name.to_owned(),
            manifest,
            path: None,
            directory: None,
            images: Arc::default(),
            notes: Vec::new(),
            text: shipped.manifest.to_owned(),
            files: shipped.files.iter().map(file).collect(),
            secrets: Secrets::default(),
        }
    }

    /// Names of the files beside the manifest.
    pub fn files(&self) -> impl Iterator<Item = &Path> {
        self.files.keys().map(PathBuf::as_path).filter(|name| *name != ONLY_NEW_VERSION)
    }

    /// Identifies the manifest, its files and the programs that its commands name as they are now. It says nothing about the values of
    /// secrets.
    pub fn digest(&self) -> String {
        let mut hasher = DefaultHasher::new();
        self.secrets.conceal(&self.text).hash(&mut hasher);
        for (name, content) in self.files.iter().filter(|(name, _)| *name != ONLY_NEW_VERSION) {
            name.hash(&mut hasher);
            match content {
                Content::Disk(path) => {
                    fs::read(path).ok().map(|bytes| self.secrets.conceal_bytes(bytes)).hash(&mut hasher)
                }
                Content::Program(text) => text.hash(&mut hasher),
                Content::Link(target) => target.hash(&mut hasher),
                Content::Directory => {}
            }
        }
        self.images.ids().values().for_each(|id| id.hash(&mut hasher));
        self.programs().for_each(|program| program.hash(&mut hasher));
        format!("{:016x}", hasher.finish())
    }

    /// Every file outside the directory that the commands name, with its size and the time of its last change.
    fn programs(&self) -> impl Iterator<Item = (PathBuf, u64, Option<SystemTime>)> {
        let directory = self.directory.clone().unwrap_or_default();
        let search_path: Vec<PathBuf> = [directory].into_iter().chain(program_directories()).collect();
        let on_machine = self.manifest.services_of_all_versions().filter(|service| service.image.is_none());
        let commands = on_machine
            .flat_map(|service| &service.run)
            .flat_map(CommandLine::texts)
            .chain(self.manifest.client_command());
        let words = commands.flat_map(|command| command.split(SEPARATORS));
        // Its own files are identified by their contents, so that a copy has the same digest.
        let is_own = |word: &str| inside(Path::new(word)).is_some_and(|path| self.files.contains_key(&path));
        words.filter(move |word| !word.is_empty() && !is_own(word)).filter_map(move |word| {
            search_path.iter().map(|candidate| candidate.join(word)).find_map(|path| {
                let file = fs::metadata(&path).ok().filter(fs::Metadata::is_file)?;
                Some((path, file.len(), file.modified().ok()))
            })
        })
    }

    /// Writes the manifest and its files to `directory`, with names in the place of secrets. Returns the path of the manifest.
    pub fn save(&self, directory: &Path) -> io::Result<PathBuf> {
        let path = self.copy_to(directory)?;
        self.write_secrets(directory, SecretsAs::Names)?;
        Ok(path)
    }

    /// Changes the `form` of the secrets in its copy in `directory`.
    pub fn write_secrets(&self, directory: &Path, form: SecretsAs) -> io::Result<()> {
        self.secrets.write(directory, format!("{}.toml", self.name).as_ref(), self.files(), form)
    }

    /// Puts the values of its secrets into `copy`, which was made of its file or directory `source`.
    pub(crate) fn reveal_secrets_in(&self, copy: &Path, source: &Path) -> io::Result<()> {
        self.secrets.reveal_in(copy, source)
    }

    /// The names of its secrets.
    pub(crate) fn secret_names(&self) -> impl Iterator<Item = &String> {
        self.secrets.names()
    }

    pub(crate) fn made_up_secrets(&self) -> &[String] {
        self.secrets.made_up_names()
    }

    fn copy_to(&self, directory: &Path) -> io::Result<PathBuf> {
        fs::create_dir_all(directory)?;
        for (name, content) in &self.files {
            match content {
                Content::Disk(source) => copy_file(source, &create_parent(directory, name)?)?,
                Content::Program(text) => fs::write(create_parent(directory, name)?, text)?,
                Content::Directory => fs::create_dir_all(directory.join(name))?,
                Content::Link(_) => drop(create_parent(directory, name)?),
            }
        }
        self.images.save(directory)?;
        // Not with_extension, which would make kv-1.toml of kv-1.2.
        let path = directory.join(format!("{}.toml", self.name));
        fs::write(&path, &self.text)?;
        // Last, so that nothing is written through a link. A name that is taken has the files to which its link leads.
        for (name, content) in &self.files {
            if let Content::Link(target) = content
                && directory.join(name).symlink_metadata().is_err()
            {
                symlink(target, directory.join(name))?;
            }
        }
        Ok(path)
    }
}

/// The manifest at `path`, or that of the Compose file there. If it is a saved copy, it gets the values of its `secrets`.
fn convert(path: &Path, secrets: Option<&Secrets>) -> Result<Converted, ManifestError> {
    if contract::user_file::is_compose_file(path) {
        return compose::Files::of_compose_file(path).convert();
    }
    let file = path.display().to_string();
    let unreadable =
        |error| ManifestError { file: file.clone(), line: None, message: format!("cannot be read: {error}") };
    let text = toml_error::read(path).map_err(unreadable)?;
    if let Some(files) = compose::Files::of_manifest(path, &text) {
        return files.convert();
    }
    let text = secrets.map(|secrets| secrets.reveal(&text)).unwrap_or(text);
    let manifest = Manifest::parse(&file, &text)?;
    Ok(Converted {
        manifest,
        text,
        notes: Vec::new(),
        builds: Builds::default(),
        private_variables: Vec::new(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Writes a file. Returns its path.
    fn write(directory: &Path, name: &str, text: &str) -> PathBuf {
        let path = create_parent(directory, name).unwrap();
        fs::write(&path, text).unwrap();
        path
    }

    #[test]
    fn a_saved_package_has_its_name_and_every_file_that_its_commands_name() {
        let text =
            "run = 'exec ./bin/server --conf=kv.conf'\nclient = \"python3 'client.py'\"\ninclude = ['lib']";
        for (file, name) in [("kv.toml", "kv"), ("kv-1.2.toml", "kv-1.2"), ("KV.TOML", "KV")] {
            let source = tempfile::tempdir().unwrap();
            let target = tempfile::tempdir().unwrap();
            for name in ["bin/server", "kv.conf", "client.py", "lib/a/b.py", "secret.txt"] {
                write(source.path(), name, name);
            }
            let path = write(source.path(), file, text);
            let package = Package::load(&path).unwrap();
            assert_eq!(package.path, path.canonicalize().ok());
            let again = Package::load(&package.save(target.path()).unwrap()).unwrap();
            assert_eq!(
                Vec::from_iter(again.files()),
                ["bin/server", "client.py", "kv.conf", "lib/a/b.py"].map(Path::new)
            );
            assert_eq!(again.digest(), package.digest());
            assert_eq!([package.name, again.name], [name, name]);
        }
    }

    #[test]
    fn a_project_can_include_itself_without_its_runs() {
        let source = tempfile::tempdir().unwrap();
        for name in ["lib/a.py", ".git/HEAD", "store/run/test.toml", "store/run/schedule.toml"] {
            write(source.path(), name, name);
        }
        let path = write(source.path(), "kv.toml", "run = 'a'\nclient = 'b'\ninclude = ['.']");
        assert_eq!(Vec::from_iter(Package::load(&path).unwrap().files()), [Path::new("lib/a.py")]);
    }

    #[test]
    fn a_program_that_was_built_again_is_another_build() {
        let directory = tempfile::tempdir().unwrap();
        let manifest = write(directory.path(), "test/kv.toml", "run = '../server'\nclient = 'cat'");
        write(directory.path(), "server", "one");
        let digest = || Package::load(&manifest).unwrap().digest();
        let before = digest();
        assert_eq!(digest(), before);
        write(directory.path(), "server", "another");
        assert_ne!(digest(), before);
    }

    #[test]
    fn a_mount_keeps_links_and_empty_directories_and_leaves_out_runs() {
        let outside = tempfile::tempdir().unwrap();
        let key = write(outside.path(), "key", "secret");
        let source = tempfile::tempdir().unwrap();
        let manifest = |mounted: &str| {
            let text =
                format!("image = 'a'\nclient = 'b'\nvolumes = [{{ target = '/app', source = '{mounted}' }}]");
            write(source.path(), "kv.toml", &text)
        };
        for name in [
            "app.py",
            ".git/HEAD",
            "store/kv/20300101T000000.000Z-1/results.json",
            "store/try/tribunal-try.txt",
        ] {
            write(source.path(), name, name);
        }
        fs::create_dir(source.path().join("logs")).unwrap();
        symlink(&key, source.path().join("key")).unwrap();
        let mut package = Package::load(&manifest(".")).unwrap();
        assert_eq!(Vec::from_iter(package.files()), ["app.py", "key", "logs"].map(Path::new));
        package.images = Arc::default();
        let saved = outside.path().join("saved");
        package.save(&saved).unwrap();
        assert_eq!(saved.join("key").read_link().unwrap(), key);
        assert!(saved.join("logs").is_dir());
        let on_machine =
            Package::load(&write(source.path(), "kv.toml", "run = 'a key'\nclient = 'b'")).unwrap();
        assert!(matches!(&on_machine.notes[..], [note] if note.ends_with("through links: key")));
        assert!(Package::load(&manifest("key")).unwrap_err().message.contains("outside the directory"));
    }

    #[test]
    fn no_file_outside_the_directory_is_taken() {
        assert_eq!(inside(Path::new("./a/b")), Some("a/b".into()));
        for path in ["../a", "/etc/passwd", ".", "", "a/../../b"] {
            assert_eq!(inside(Path::new(path)), None, "{path}");
        }
    }
}
