//! Tests of the command line as users call it, and of the project's structure.

mod campaign;
mod command_line;
mod data_loss;
mod documents;
mod error_types;
mod external_histories;
mod files;
mod formats;
mod home;
mod hostile_plans;
mod interruption;
mod jepsen_runs;
mod layering;
mod load;
mod logs;
mod options;
mod pages;
mod quoting;
mod records;
mod release_files;
mod released;
mod screens;
mod series;
mod sim;
mod transactions;
mod unlogged;
