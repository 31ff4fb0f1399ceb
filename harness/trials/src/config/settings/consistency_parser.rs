//! Parses `--consistency`.

use std::ffi::OsStr;

use clap::builder::{PossibleValue, TypedValueParser};
use clap::{Arg, Command};
use histories::promise::Consistency;

/// Takes synonyms and the levels between two others too, but offers only the main names in the help and in shell completions.
#[derive(Clone)]
pub(super) struct ConsistencyParser;

impl TypedValueParser for ConsistencyParser {
    type Value = Consistency;

    fn parse_ref(
        &self,
        command: &Command,
        arg: Option<&Arg>,
        value: &OsStr,
    ) -> Result<Consistency, clap::Error> {
        let parse = |name: &str| name.parse::<Consistency>();
        parse.parse_ref(command, arg, value)
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new(Consistency::all().filter(is_main).map(|main| PossibleValue::new(main.name()))))
    }
}

const fn is_main(consistency: &Consistency) -> bool {
    !matches!(consistency, Consistency::Between(_))
}
