//! Decodes conversations whose bytes are written out here.

mod hostile;
mod protocols;
mod streams;
mod wire;
