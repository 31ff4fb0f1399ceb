//! Finds the version that a value of a key has in the index of transactions.

use std::fmt::Write;

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use crate::transactions::history::{History, Key, Version, id};
use crate::transactions::index::value_text;
use crate::values::{Symbol, Values};

#[derive(Debug, Default)]
pub(super) struct VersionTable {
    /// A table for each key, so that those in use stay in the cache.
    keys: Vec<KeyVersions>,
    /// The number of the text of each small value, which all keys share.
    small_texts: Vec<Option<u32>>,
    /// A buffer for the digits of a number.
    digits: String,
}

/// The versions of one key. Elle's generator counts from 1 for each key, so most values can be indexes.
#[derive(Debug, Default)]
struct KeyVersions {
    /// By value; [`Version::INITIAL`] where there is none.
    small: Vec<Version>,
    others: HashMap<Symbol, Version, FxBuildHasher>,
}

/// Integers below this are small.
const SMALL_END: usize = 64;

impl VersionTable {
    /// Adds the key with the next number.
    pub(super) fn add_key(&mut self) {
        self.keys.push(KeyVersions::default());
    }

    /// The version of `key` with this `value`, which is added to `index` if it is new.
    #[inline]
    pub(super) fn find_or_add(
        &mut self,
        key: Key,
        value: Symbol,
        values: &Values,
        index: &mut History,
    ) -> Version {
        let number = values.int(value);
        if let Some(small) = number.and_then(|number| usize::try_from(number).ok())
            && small < SMALL_END
        {
            return self.find_or_add_small(key, small, index);
        }
        let digits = &mut self.digits;
        *self.keys[key.0 as usize].others.entry(value).or_insert_with(|| {
            let Some(number) = number else { return index.add_version(key, &value_text(values, value)) };
            digits.clear();
            write!(digits, "{number}").expect("writing to a string cannot fail");
            index.add_version(key, digits)
        })
    }

    #[inline]
    fn find_or_add_small(&mut self, key: Key, value: usize, index: &mut History) -> Version {
        let versions = &mut self.keys[key.0 as usize].small;
        if versions.len() <= value {
            versions.reserve_exact((value + 1).next_multiple_of(8) - versions.len());
            versions.resize(value + 1, Version::INITIAL);
        }
        if versions[value] == Version::INITIAL {
            self.small_texts.resize(SMALL_END, None);
            let text =
                *self.small_texts[value].get_or_insert_with(|| index.values.number(&value.to_string()));
            versions[value] = Version(id(index.versions.len()));
            index.versions.push((key, text));
        }
        versions[value]
    }
}
