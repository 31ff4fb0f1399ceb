//! Views: which replica is primary at what time.

use std::fmt;
use std::str::FromStr;

use replication::group::{Epoch, NumberedView};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A view, in which one member is primary. The members become primary in the order of their names. Views are numbered from 0 within each
/// epoch, and every view of an epoch comes before all views of the next one.
///
/// Every message names a view, and so an epoch. A view is written as its number in the first epoch (`7`), and as `epoch.number` in
/// later ones (`2.7`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct View {
    pub epoch: Epoch,
    /// Its number in the epoch.
    pub number: u64,
}

/// The error for text that is not a view.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnknownView(String);

impl View {
    /// The first view of every group.
    pub const FIRST: Self = Self::first_of(Epoch::FIRST);

    pub const fn first_of(epoch: Epoch) -> Self {
        Self { epoch, number: 0 }
    }

    /// View `number` of a group whose members have never changed.
    pub const fn in_first_epoch(number: u64) -> Self {
        let epoch = Epoch::FIRST;
        Self { epoch, number }
    }

    /// The next view in the same epoch.
    pub const fn next(self) -> Self {
        let number = self.number.saturating_add(1);
        Self { number, ..self }
    }
}

impl NumberedView for View {
    fn number(self) -> u64 {
        self.number
    }
}

impl fmt::Display for View {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.epoch {
            Epoch::FIRST => write!(f, "{}", self.number),
            epoch => write!(f, "{epoch}.{}", self.number),
        }
    }
}

impl FromStr for View {
    type Err = UnknownView;

    fn from_str(text: &str) -> Result<Self, UnknownView> {
        let (epoch, number) = text.split_once('.').unwrap_or(("0", text));
        match (epoch.parse(), number.parse()) {
            (Ok(epoch), Ok(number)) => Ok(Self { epoch: Epoch(epoch), number }),
            _ => Err(UnknownView(text.to_owned())),
        }
    }
}

impl fmt::Display for UnknownView {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} is not a view: NUMBER, or EPOCH.NUMBER", self.0)
    }
}

impl std::error::Error for UnknownView {}

/// The written form of a view.
#[derive(Serialize, Deserialize)]
#[serde(untagged)]
enum Serialized {
    Number(u64),
    Text(String),
}

impl Serialize for View {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if !serializer.is_human_readable() {
            return (self.epoch, self.number).serialize(serializer);
        }
        match self.epoch {
            Epoch::FIRST => Serialized::Number(self.number),
            _ => Serialized::Text(self.to_string()),
        }
        .serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for View {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if !deserializer.is_human_readable() {
            let (epoch, number) = Deserialize::deserialize(deserializer)?;
            return Ok(Self { epoch, number });
        }
        match Serialized::deserialize(deserializer)? {
            Serialized::Number(number) => Ok(Self::in_first_epoch(number)),
            Serialized::Text(text) => text.parse().map_err(serde::de::Error::custom),
        }
    }
}

#[cfg(test)]
mod tests {
    use replication::group::Epoch;

    use super::View;

    #[test]
    fn every_view_of_an_epoch_comes_before_all_views_of_the_next() {
        let last = View::in_first_epoch(u64::MAX);
        assert!(last < View::first_of(Epoch(1)) && last.next() == last);
    }

    #[test]
    fn a_view_is_parsed_from_its_text_and_from_its_bytes() {
        let early = View::in_first_epoch(7);
        let late = View { epoch: Epoch(2), number: 5 };
        for (view, text) in [(early, "7"), (late, "\"2.5\"")] {
            assert_eq!(serde_json::to_string(&view).unwrap(), text);
            assert_eq!(serde_json::from_str::<View>(text).unwrap(), view);
            let bytes = postcard::to_stdvec(&view).unwrap();
            assert_eq!(postcard::from_bytes::<View>(&bytes).unwrap(), view);
        }
        assert!("2.".parse::<View>().is_err());
    }
}
