//! Flaws: bugs that can be injected into a system, to check that they are found.

/// The description of a flaw.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Description {
    /// Its name on the command line.
    pub name: &'static str,
    /// What the system does wrong, in one line.
    pub summary: &'static str,
    /// Where the bug was seen.
    pub source: &'static str,
    /// What clients of such a system see.
    pub anomaly: &'static str,
}
