//! Refuses compressed files in a build without the feature `archives`.

use std::io::Read;

use super::Packed;
use crate::history::HistoryError;

const NEEDS_FEATURE: &str =
    "this file is compressed; extract it first, or enable the feature `archives` of the crate histories";

impl<T> Packed<'_, T> {
    pub(super) fn read_plain_tar(&self, _: impl Read) -> Result<T, HistoryError> {
        Err(self.refuse(NEEDS_FEATURE))
    }

    pub(super) fn read_gzip(&self, _: impl Read) -> Result<T, HistoryError> {
        Err(self.refuse(NEEDS_FEATURE))
    }

    pub(super) fn read_zip(&self, _: impl Read) -> Result<T, HistoryError> {
        Err(self.refuse(NEEDS_FEATURE))
    }
}
