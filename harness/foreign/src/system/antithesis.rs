//! What an image gets in the places where Antithesis would put it: the SDK library, and the templates beside the manifest.

use std::io;
use std::path::Path;

use nemesis_policy::node_files::{RootMount, Source};

use crate::antithesis::TEMPLATES;
use crate::manifest::Service;

/// The mounts for a node of `service` with this `home`. `system` is the directory of the manifest.
pub(super) fn mounts(service: &Service, system: &Path, home: &Path) -> io::Result<Vec<RootMount>> {
    let templates = service.templates.iter().map(|template| RootMount {
        target: Path::new(TEMPLATES).join(template.file_name().unwrap_or_default()),
        source: Source::ReadOnly(system.join(template)),
    });
    Ok(library(home)?.into_iter().chain(templates).collect())
}

/// It hides the vendor's stub, which would discard every assertion.
#[cfg(target_arch = "x86_64")]
fn library(home: &Path) -> io::Result<Option<RootMount>> {
    use crate::antithesis::{LIBRARY, library};
    use crate::manifest::HOME_IN_ROOT;
    use crate::node::assertions::DIRECTORY;

    std::fs::write(home.join(LIBRARY), library::image(&Path::new(HOME_IN_ROOT).join(DIRECTORY))?)?;
    Ok(Some(RootMount {
        target: Path::new("/usr/lib").join(LIBRARY),
        source: Source::ReadOnly(home.join(LIBRARY)),
    }))
}

#[cfg(not(target_arch = "x86_64"))]
fn library(_: &Path) -> io::Result<Option<RootMount>> {
    Ok(None)
}
