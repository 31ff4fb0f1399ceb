//! Flips bits in the stored bytes of files.
//!
//! Only bytes that are not zero are hit: servers preallocate their files, and never read most of those zeros.

use std::path::PathBuf;

use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use super::{FileId, ROOT, Sync, Volume};

/// The most pages in which a bit is flipped at once.
const PAGES_MAX: usize = 3;

/// A byte in which a bit has been flipped.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FlippedByte {
    /// The names that lead from the root directory to the file.
    pub path: PathBuf,
    pub offset: u64,
    /// What is stored there now.
    pub value: u8,
}

impl Volume {
    /// Durably flips one bit in each of a few pages, and keeps the times of the files. Hidden files are spared.
    pub fn flip_stored_bits(&mut self, seed: u64) -> Vec<FlippedByte> {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut pages = self.pages_with_data();
        let mut flipped = Vec::new();
        for _ in 0..rng.random_range(1..=PAGES_MAX).min(pages.len()) {
            let (file, start) = pages.swap_remove(rng.random_range(0..pages.len()));
            flipped.push(self.flip_in_page(file, start, &mut rng));
        }
        flipped
    }

    /// Whether `file` is one of those with which the owner of a disk verifies its faults.
    pub(crate) fn is_hidden(&self, file: FileId) -> bool {
        self.contents(file).is_ok() && self.file(file).is_ok_and(|file| file.parent == Some(ROOT))
    }

    /// The file and the offset of each page that is not all zeros.
    fn pages_with_data(&self) -> Vec<(FileId, u64)> {
        let mut found = Vec::new();
        for file in self.all_files().into_iter().filter(|file| !self.is_hidden(*file)) {
            let pages = self.pages(file).expect("it is a regular file");
            let with_data = pages.filter(|(_, page)| page.iter().any(|byte| *byte != 0));
            found.extend(with_data.map(|(start, _)| (file, start)));
        }
        found
    }

    fn flip_in_page(&mut self, file: FileId, start: u64, rng: &mut ChaCha8Rng) -> FlippedByte {
        let page = self.read(file, start, nemesis_policy::disk::PAGE_BYTES).expect("it is a regular file");
        let data: Vec<(u64, u8)> = (start..).zip(page).filter(|(_, byte)| *byte != 0).collect();
        let &(offset, byte) = data.choose(rng).expect("the page is not all zeros");
        let value = byte ^ (1 << rng.random_range(0..u8::BITS));
        let written = self.attributes(file).expect("it was found").times.written;
        self.write(file, offset, &[value], written).expect("the page is allocated");
        self.sync(file, Sync::Data).expect("it is a regular file");
        FlippedByte { path: self.path_from_root(file), offset, value }
    }
}
