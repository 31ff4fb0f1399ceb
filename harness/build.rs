//! Lists the documentation pages, which are compiled into the program.

use std::path::{Path, PathBuf};
use std::{env, fs, io};

/// Symbolic links to the directories that hold pages. `cargo package` copies their contents into this package.
const DIRECTORIES: [&str; 3] = ["docs", "more-docs/histories", "more-docs/systems"];

/// Those of pages, of manifests and schedules, and of the programs that these manifests start.
const EXTENSIONS: [&str; 3] = ["md", "toml", "py"];

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed=build.rs");
    let mut pages = String::new();
    for directory in DIRECTORIES {
        println!("cargo::rerun-if-changed={directory}");
        let directory = fs::canonicalize(directory)?;
        let mut files = Vec::new();
        collect(&directory, &mut files)?;
        files.sort();
        for file in files {
            println!("cargo::rerun-if-changed={}", file.display());
            let path = file.strip_prefix(&directory).expect("it was found there");
            pages.push_str(&format!("Page {{ path: {path:?}, text: include_str!({file:?}) }},\n"));
        }
    }
    let out = env::var_os("OUT_DIR").expect("cargo sets it");
    fs::write(Path::new(&out).join("pages.rs"), format!("&[\n{pages}]\n"))
}

/// Adds the pages in `directory`, and the example files that they refer to.
fn collect(directory: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        if path.is_dir() {
            collect(&path, files)?;
        } else if path.extension().is_some_and(|extension| EXTENSIONS.iter().any(|known| extension == *known))
        {
            files.push(path);
        }
    }
    Ok(())
}
