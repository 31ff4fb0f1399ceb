//! Workloads that users copy and change.

/// A workload as a file. None runs a program, so each also works without being written to a directory.
#[derive(Debug, Clone, Copy)]
pub struct Shipped {
    pub name: &'static str,
    /// Each with its text. The first one is the workload.
    pub files: &'static [(&'static str, &'static str)],
}

/// The workload `$name`, in the file of that name.
macro_rules! shipped {
    ($name:literal) => {
        Shipped {
            name: $name,
            files: &[(concat!($name, ".toml"), include_str!(concat!("../../../workloads/", $name, ".toml")))],
        }
    };
}

/// Most of them; [`Shipped::all`] has the rest. The length of this array is part of the API.
pub const SHIPPED: [Shipped; 9] = [
    shipped!("bank"),
    shipped!("unique-ids"),
    shipped!("broadcast"),
    shipped!("echo"),
    shipped!("g-set"),
    shipped!("g-counter"),
    shipped!("pn-counter"),
    shipped!("log"),
    shipped!("kafka"),
];

const FURTHER: &[Shipped] = &[
    shipped!("kafka-assign"),
    shipped!("kafka-txn"),
    shipped!("watch"),
    shipped!("watch-progress"),
    shipped!("lease"),
    shipped!("commands"),
];

impl Shipped {
    /// All of them.
    pub fn all() -> impl Iterator<Item = Self> + Clone {
        SHIPPED.into_iter().chain(FURTHER.iter().copied())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workload::custom::File;

    #[test]
    fn every_shipped_workload_can_be_read() {
        for Shipped { name, files } in Shipped::all() {
            let (file, text) = files[0];
            assert_eq!(file, format!("{name}.toml"));
            let parsed = File::parse(file, text).unwrap_or_else(|error| panic!("{error}"));
            assert_eq!(parsed.commands().next(), None);
        }
    }
}
