//! The key `consistency`: what a system promises about its answers.

use histories::promise::Consistency;
use serde::de::Error;
use serde::{Deserialize, Deserializer};

/// At most one isolation level for transactions, and at most one consistency for everything else.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Consistencies(pub Vec<Consistency>);

#[derive(Deserialize)]
#[serde(untagged, expecting = "expected a name such as \"eventual\", or a list of two")]
enum Names {
    One(String),
    Several(Vec<String>),
}

impl Default for Consistencies {
    fn default() -> Self {
        Self(vec![Consistency::Linearizable])
    }
}

impl<'de> Deserialize<'de> for Consistencies {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let names = match Names::deserialize(deserializer)? {
            Names::One(name) => vec![name],
            Names::Several(names) => names,
        };
        let all: Vec<Consistency> =
            names.iter().map(|name| name.parse()).collect::<Result<_, _>>().map_err(Error::custom)?;
        let levels = all.iter().filter(|consistency| consistency.level().is_some()).count();
        if all.is_empty() || 1 < levels || 1 < all.len() - levels {
            return Err(Error::custom("name one consistency, one isolation level, or one of each"));
        }
        Ok(Self(all))
    }
}

#[cfg(test)]
mod tests {
    use crate::Manifest;

    #[test]
    fn a_promise_that_is_unknown_or_ambiguous_is_refused() {
        let parse =
            |value| Manifest::parse("x.toml", &format!("run = 'a'\nclient = 'b'\nconsistency = {value}"));
        assert_eq!(parse("['eventual', 'serializable']").unwrap().consistency.0.len(), 2);
        for value in ["'eventul'", "[]", "['eventual', 'sequential']", "3"] {
            let error = parse(value).unwrap_err().to_string();
            assert!(error.starts_with("x.toml, line 3: "), "{error}");
        }
    }
}
