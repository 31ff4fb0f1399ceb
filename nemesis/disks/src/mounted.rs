//! A volume that is mounted for one program, and copied nowhere. Mounting takes the same time however large the volume is.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::fuse::FuseAdapter;
use crate::mount::{Cache, detach, serve};
use crate::recording::{Output, Recorder, Recording};
use crate::state::Shared;
use crate::volume::{FileId, Volume};

/// A volume whose root directory is mounted. Dropping it unmounts it.
#[derive(Debug)]
pub struct Mounted {
    shared: Arc<Shared>,
    cache: Cache,
    path: PathBuf,
}

impl Mounted {
    /// Mounts `volume` at `path`. Needs a private mount namespace.
    pub fn new(volume: Volume, path: &Path) -> io::Result<Self> {
        let shared = Shared::new(volume);
        let cache = serve(FuseAdapter::new(&shared), path)?;
        shared.lock().cache = Some(cache.clone());
        Ok(Self { shared, cache, path: path.to_owned() })
    }

    /// Records all calls from now on, each with the length of the program's `output`.
    pub fn record(&self, output: Box<dyn Output>) {
        self.shared.lock().recorder = Some(Recorder::new(output));
    }

    /// Whether calls are recorded.
    pub fn is_recording(&self) -> bool {
        self.shared.lock().recorder.is_some()
    }

    /// Whether a program has looked up a name or listed a directory.
    pub fn was_used(&self) -> bool {
        self.shared.lock().was_used
    }

    /// Makes the kernel write back what programs have stored in shared mappings of `files`. That syncs nothing.
    pub fn write_back(&self, files: Vec<FileId>) {
        if !files.is_empty() {
            self.cache.invalidate(files);
        }
    }

    /// Unmounts it. Returns the volume as programs have left it, and the recording if there is one.
    pub fn unmount(self) -> io::Result<(Volume, Option<Recording>)> {
        let mut state = self.shared.lock();
        let recording = state.recorder.take().map(|recorder| recorder.finish(state.volume.clone()));
        Ok((state.volume.clone(), recording.transpose()?))
    }
}

impl Drop for Mounted {
    fn drop(&mut self) {
        // The thread that has the device ends with the last handle of the cache.
        self.shared.lock().cache = None;
        self.shared.lock().close_descriptors();
        detach(&self.path);
    }
}
