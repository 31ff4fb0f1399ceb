//! The unsafe calls of the module `debug`.
