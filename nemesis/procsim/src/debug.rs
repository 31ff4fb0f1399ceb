//! Looks inside the programs of a simulation while they are stopped.
