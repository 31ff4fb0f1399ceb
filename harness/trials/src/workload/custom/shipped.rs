//! Workloads that users copy and change.

/// A workload as a file, and the programs that it names.
#[derive(Debug, Clone, Copy)]
pub struct Shipped {
    pub name: &'static str,
    /// Each with its text. The first one is the workload.
    pub files: &'static [(&'static str, &'static str)],
}

/// The workload `$name`, with its files with these extensions.
macro_rules! shipped {
    ($name:literal, $($ending:literal),+) => {
        Shipped {
            name: $name,
            files: &[$((concat!($name, $ending), include_str!(concat!("../../../workloads/", $name, $ending)))),+],
        }
    };
}

/// Most of them; [`Shipped::all`] has the rest. The length of this array is part of the API.
pub const SHIPPED: [Shipped; 9] = [
    shipped!("bank", ".toml"),
    shipped!("unique-ids", ".toml"),
    shipped!("broadcast", ".toml"),
    shipped!("echo", ".toml"),
    shipped!("g-set", ".toml"),
    shipped!("g-counter", ".toml"),
    shipped!("pn-counter", ".toml"),
    shipped!("log", ".toml"),
    shipped!("kafka", ".toml"),
];

const FURTHER: &[Shipped] = &[shipped!("kafka-assign", ".toml"), shipped!("kafka-txn", ".toml")];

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
            File::parse(file, text).unwrap_or_else(|error| panic!("{error}"));
        }
    }
}
