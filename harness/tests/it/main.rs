//! Tests of the command line as users call it, and of the project's structure.

mod campaign;
mod choices;
mod command_line;
mod data_loss;
mod documents;
mod error_types;
mod external_histories;
mod files;
mod findings;
mod formats;
mod home;
mod hostile_plans;
mod interruption;
mod jepsen_runs;
mod layering;
mod library;
mod load;
mod logs;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod option_effects;
mod options;
mod pages;
mod project;
mod proofs;
mod quoting;
mod records;
mod references;
mod release_files;
mod released;
mod screens;
mod search_output;
mod series;
mod sim;
mod transactions;
mod unlogged;
