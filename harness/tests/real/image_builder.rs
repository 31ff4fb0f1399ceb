//! Builds small images from the programs of this machine.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use nemesis::programs::program_directories;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use tar::{Builder, EntryType, Header};

/// The time of every file.
pub(crate) const MODIFIED: u64 = 1_700_000_000;

/// An image of one layer. It has the users `root` and `app` (999), `/tmp`, and `/bin` as a link to `/usr/bin`.
pub(crate) struct ImageBuilder {
    layer: Builder<Vec<u8>>,
    libraries: BTreeSet<String>,
    config: Value,
}

impl ImageBuilder {
    /// With these programs of the machine in `/usr/bin`.
    pub(crate) fn with(programs: &[&str]) -> Self {
        let mut image =
            Self { layer: Builder::new(Vec::new()), libraries: BTreeSet::new(), config: json!({}) };
        image
            .layer
            .append_link(&mut header(EntryType::Symlink, 0o777, 0), "bin", "usr/bin")
            .expect("it is in memory");
        let image = image
            .directory("/tmp")
            .file("/etc/passwd", "root:x:0:0::/root:/bin/sh\napp:x:999:999::/home/app:/bin/sh\n")
            .file("/etc/group", "root:x:0:\napp:x:999:\nstaff:x:50:app\n");
        programs.iter().fold(image, |image, name| image.program(&installed(name)))
    }

    /// Puts a program into `/usr/bin`, and its libraries where they are on this machine.
    pub(crate) fn program(self, path: &Path) -> Self {
        self.libraries_of(path)
            .copy(path, &format!("/usr/bin/{}", path.file_name().unwrap_or_default().display()))
    }

    /// Adds the files below a `directory` of this machine at the same place. Those whose paths contain one of `linked` get their libraries.
    pub(crate) fn tree(mut self, directory: &Path, linked: &[&str]) -> Self {
        for entry in fs::read_dir(directory).expect("it is installed").flatten() {
            let path = entry.path();
            let name = path.to_string_lossy();
            if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                self = self.tree(&path, linked);
            } else if path.is_file() {
                if linked.iter().any(|part| name.contains(part)) {
                    self = self.libraries_of(&path);
                }
                self = self.copy(&path, &name);
            }
        }
        self
    }

    fn libraries_of(mut self, path: &Path) -> Self {
        let listed = Command::new("ldd").arg(path).output().expect("ldd is installed").stdout;
        for library in
            String::from_utf8_lossy(&listed).split_whitespace().filter(|word| word.starts_with('/'))
        {
            let is_new = Path::new(library).is_file() && self.libraries.insert(library.to_owned());
            if is_new {
                self = self.copy(library.as_ref(), library);
            }
        }
        self
    }

    /// Adds a file of this machine as `path`.
    pub(crate) fn copy(self, from: &Path, path: &str) -> Self {
        self.file(path, fs::read(from).expect("the file can be read"))
    }

    /// Adds a file that everybody may execute.
    pub(crate) fn file(mut self, path: &str, contents: impl AsRef<[u8]>) -> Self {
        append(&mut self.layer, &path[1..], contents.as_ref());
        self
    }

    pub(crate) fn directory(mut self, path: &str) -> Self {
        let mut header = header(EntryType::Directory, 0o755, 0);
        self.layer.append_data(&mut header, &path[1..], &[][..]).expect("it is in memory");
        self
    }

    /// Sets its `Entrypoint`, `Cmd`, `Env` and so on.
    pub(crate) fn config(self, config: Value) -> Self {
        Self { config, ..self }
    }

    /// The archive that `docker save` would write for an image called `name`.
    pub(crate) fn archive(self, name: &str) -> Vec<u8> {
        let layer = self.layer.into_inner().expect("it is in memory");
        let rootfs = json!({ "type": "layers", "diff_ids": [format!("sha256:{}", hex(&layer))] });
        let config = json!({ "os": "linux", "config": self.config, "rootfs": rootfs }).to_string();
        let config_name = format!("{}.json", hex(config.as_bytes()));
        let manifest = json!([{ "Config": config_name, "RepoTags": [name], "Layers": ["1/layer.tar"] }]);
        let mut archive = Builder::new(Vec::new());
        append(&mut archive, "1/layer.tar", &layer);
        append(&mut archive, &config_name, config.as_bytes());
        append(&mut archive, "manifest.json", manifest.to_string().as_bytes());
        archive.into_inner().expect("it is in memory")
    }
}

pub(crate) fn installed(name: &str) -> PathBuf {
    let mut paths = program_directories().into_iter().map(|directory| directory.join(name));
    paths.find(|path| path.is_file()).unwrap_or_else(|| panic!("{name} is not installed"))
}

fn append(tar: &mut Builder<Vec<u8>>, name: &str, contents: &[u8]) {
    let mut header = header(EntryType::Regular, 0o755, contents.len());
    tar.append_data(&mut header, name, contents).expect("it is in memory");
}

fn header(kind: EntryType, mode: u32, bytes: usize) -> Header {
    let mut header = Header::new_gnu();
    header.set_entry_type(kind);
    header.set_mode(mode);
    header.set_size(bytes as u64);
    header.set_mtime(MODIFIED);
    header
}

fn hex(bytes: &[u8]) -> String {
    hex::encode(Sha256::digest(bytes))
}
