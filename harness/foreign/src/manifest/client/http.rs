//! The settings of the built-in HTTP client: a request for each operation, and how to read its response.

use std::collections::BTreeMap;
use std::num::NonZeroU16;

use contract::Object;
use histories::Function;
use serde::Deserialize;

use super::text::Text;
use crate::manifest::Pattern;

/// The name of the operation that reads a node's own copy.
pub(crate) const LOCAL_READ: &str = "local-read";

/// How to reach a server that speaks HTTP.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct HttpSettings {
    #[serde(default = "super::port::<80>")]
    pub(crate) port: NonZeroU16,
    /// For basic authentication.
    pub(crate) user: Option<String>,
    pub(crate) password: Option<String>,
    #[serde(default)]
    pub(crate) headers: BTreeMap<String, Text>,
    /// By the name of a function, which may follow that of an object, as in `list-read`.
    #[serde(default)]
    pub(crate) operations: BTreeMap<String, HttpOperation>,
}

/// The request of one operation, and the meaning of its responses.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub(crate) struct HttpOperation {
    method: Option<String>,
    pub(crate) path: Text,
    pub(crate) body: Option<Text>,
    #[serde(default)]
    pub(crate) headers: BTreeMap<String, Text>,
    /// JSON pointer to the result in the body.
    pub(crate) result: Option<String>,
    /// Its first group is the result.
    pub(crate) pattern: Option<Pattern>,
    /// The responses that mean success. By default those with a status of 2xx, except 202.
    pub(crate) ok: Option<Matcher>,
    /// Those that mean success with the result null.
    pub(crate) absent: Option<Matcher>,
    pub(crate) precondition_failed: Option<Matcher>,
    /// Those that prove that the operation had no effect.
    pub(crate) fail: Option<Matcher>,
}

/// Selects responses.
#[derive(Debug, Clone, Deserialize)]
#[serde(
    untagged,
    deny_unknown_fields,
    expecting = "expected a status, a table with a regular expression \
    such as { status = 400, pattern = \"mismatch\" }, or a list of those"
)]
pub(crate) enum Matcher {
    Status(u16),
    Any(Vec<Matcher>),
    Body { status: Option<u16>, pattern: Pattern },
}

impl HttpSettings {
    /// The operation called `name` on this kind of object.
    pub(crate) fn operation(&self, object: Object, name: &str) -> Option<&HttpOperation> {
        self.operations.get(&format!("{}-{name}", object.name())).or_else(|| self.operations.get(name))
    }

    /// Whether it has a request for `f` on any kind of object.
    pub(super) fn has(&self, f: Function) -> bool {
        use Object::{Counter, Database, List, Lock, Queue, Register, Set, Text};
        let objects = [Register, List, Set, Queue, Counter, Lock, Text, Database];
        objects.into_iter().any(|object| self.operation(object, f.name()).is_some())
    }

    /// The shipped workload files for all of whose operations it has a request.
    pub(super) fn workload_files(&self) -> Vec<&'static str> {
        let files =
            [("watch", &["put", "delete", "watch", "poll"][..]), ("lease", &["grant", "renew", "exists"])];
        let has_all = |operations: &[&str]| operations.iter().all(|name| self.operations.contains_key(*name));
        files.into_iter().filter(|(_, operations)| has_all(operations)).map(|(name, _)| name).collect()
    }

    pub(super) fn first_error(&self) -> Option<&'static str> {
        if self.operations.is_empty() {
            Some("the protocol http needs requests, such as operations.read = { path = \"/{key}\" }")
        } else if self.user.is_some() != self.password.is_some() {
            Some("`user` and `password` belong together")
        } else {
            header_error(&self.headers)
                .or_else(|| self.operations.values().find_map(HttpOperation::first_error))
        }
    }
}

impl HttpOperation {
    pub(crate) fn method(&self) -> &str {
        self.method.as_deref().unwrap_or(if self.body.is_some() { "POST" } else { "GET" })
    }

    fn first_error(&self) -> Option<&'static str> {
        let is_in_url = |byte: u8| byte.is_ascii_graphic() && !b"#{}".contains(&byte);
        let method = self.method();
        Some(if method.is_empty() || !method.bytes().all(|byte| byte.is_ascii_uppercase()) {
            "a `method` is a word in capitals, such as \"PUT\""
        } else if matches!(method, "HEAD" | "CONNECT") {
            "the methods HEAD and CONNECT are not supported"
        } else if !self.path.literals().next().is_some_and(|start| start.starts_with('/')) {
            "a `path` begins with a slash"
        } else if !self.path.literals().flat_map(str::bytes).all(is_in_url) {
            "a `path` has an unknown placeholder, or a character that must be percent-encoded"
        } else if self.result.is_some() && self.pattern.is_some() {
            "an operation has either `result` or `pattern`"
        } else if self.result.as_ref().is_some_and(|pointer| !pointer.is_empty() && !pointer.starts_with('/'))
        {
            "`result` is a JSON pointer, such as \"/node/value\""
        } else if self.pattern.as_ref().is_some_and(|Pattern(regex)| regex.captures_len() != 2) {
            r"the `pattern` of a result has one group, such as 'value=(\d+)'"
        } else {
            return header_error(&self.headers);
        })
    }
}

impl Matcher {
    pub(crate) fn matches(&self, status: u16, body: &str) -> bool {
        match self {
            Self::Status(expected) => *expected == status,
            Self::Any(matchers) => matchers.iter().any(|matcher| matcher.matches(status, body)),
            Self::Body { status: expected, pattern: Pattern(regex) } => {
                expected.is_none_or(|expected| expected == status) && regex.is_match(body)
            }
        }
    }
}

fn header_error(headers: &BTreeMap<String, Text>) -> Option<&'static str> {
    headers.iter().find_map(|(name, value)| {
        let is_in_name = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
        if name.is_empty() || !name.bytes().all(is_in_name) {
            Some("the name of a header consists of letters, digits and dashes")
        } else if ["content-length", "transfer-encoding"].contains(&name.to_ascii_lowercase().as_str()) {
            Some("the client sets the length of a request itself")
        } else {
            let has_control = value.literals().flat_map(str::chars).any(char::is_control);
            has_control.then_some("the value of a header is one line")
        }
    })
}
