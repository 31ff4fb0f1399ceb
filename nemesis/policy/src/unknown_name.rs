//! The error for an unknown name: lists the known names, and suggests the nearest.

use std::fmt;

/// How similar two names must be for a suggestion, from 0 to 1.
const SIMILARITY_MIN: f64 = 0.4;

/// An unknown name, and the known ones.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnknownName {
    what: &'static str,
    name: String,
    nearest: Option<String>,
    known: Vec<String>,
}

impl UnknownName {
    /// `name` is not a `what`, which is a noun such as `fault`.
    pub fn new<K: Into<String>>(what: &'static str, name: &str, known: impl IntoIterator<Item = K>) -> Self {
        let known: Vec<String> = known.into_iter().map(Into::into).collect();
        let nearest = nearest(name, &known).map(str::to_owned);
        Self { what, name: name.to_owned(), nearest, known }
    }

    /// The known name that is most similar, if any is similar enough.
    pub fn nearest(&self) -> Option<&str> {
        self.nearest.as_deref()
    }
}

impl fmt::Display for UnknownName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "unknown {} {:?}", self.what, self.name)?;
        if let Some(nearest) = &self.nearest {
            write!(f, ", did you mean {nearest:?}?")?;
        }
        write!(f, " (known: {})", self.known.join(", "))
    }
}

impl std::error::Error for UnknownName {}

fn nearest<'known>(name: &str, known: &'known [String]) -> Option<&'known str> {
    known
        .iter()
        .map(|known| (strsim::normalized_damerau_levenshtein(name, known), known))
        .filter(|(similarity, _)| SIMILARITY_MIN <= *similarity)
        .max_by(|(left, _), (right, _)| left.total_cmp(right))
        .map(|(_, known)| known.as_str())
}

#[cfg(test)]
mod tests {
    use super::UnknownName;

    #[test]
    fn the_nearest_name_is_suggested() {
        let unknown = UnknownName::new("fault", "partiton", ["pause", "partition", "kill"]);
        assert_eq!(
            unknown.to_string(),
            "unknown fault \"partiton\", did you mean \"partition\"? (known: pause, partition, kill)"
        );
    }

    #[test]
    fn nothing_is_suggested_when_no_name_is_similar() {
        let unknown = UnknownName::new("fault", "xyzzy", ["pause", "partition", "kill"]);
        assert_eq!(unknown.to_string(), "unknown fault \"xyzzy\" (known: pause, partition, kill)");
    }
}
