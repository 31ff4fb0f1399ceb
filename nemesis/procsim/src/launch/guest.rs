//! Starts a program in the namespaces of a host that runs.
