//! What a debugger asks of a simulation.
