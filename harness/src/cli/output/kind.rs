//! An output replaces only an earlier file of its own kind, so a slip such as `--junit kv.toml` destroys nothing.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use histories::format::Format;
use record::text::quoting;
use serde_json::Value;

use crate::cli::CliError;

/// The first bytes of a file show its kind.
const HEAD_BYTES: u64 = 64 << 10;

/// How every page of tribunal begins.
const PAGE_HEAD: &str = r#"<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<meta name="color-scheme" content="light dark">
"#;

/// What a command writes to a file that the user names.
#[derive(Debug, Clone, Copy)]
pub(in crate::cli) enum Kind {
    JUnit,
    Page,
    Certificate,
    History(Format),
}

impl Kind {
    /// Refuses a `path` that has something else. Pipes, devices and empty files have nothing to lose.
    pub(in crate::cli) fn check(self, path: &Path) -> Result<(), CliError> {
        if !path.metadata().is_ok_and(|file| file.is_file() && 0 < file.len()) {
            return Ok(());
        }
        let mut head = Vec::new();
        let read = File::open(path).and_then(|file| file.take(HEAD_BYTES).read_to_end(&mut head));
        if read.is_ok() && self.begins_like(&head) {
            return Ok(());
        }
        Err(CliError::arguments(format!(
            "{} exists, and is not {}; name another file, or remove this one",
            quoting::path(path),
            self.in_words()
        )))
    }

    fn begins_like(self, head: &[u8]) -> bool {
        let text = String::from_utf8_lossy(head);
        match self {
            Self::JUnit => root_element(&text).starts_with("<testsuite"),
            Self::Page => text.starts_with(PAGE_HEAD),
            Self::Certificate => text.lines().next().is_some_and(is_header_of_certificate),
            Self::History(format) => Format::of_head(head) == Some(format),
        }
    }

    fn in_words(self) -> String {
        match self {
            Self::JUnit => "a JUnit report".to_owned(),
            Self::Page => "a page of tribunal".to_owned(),
            Self::Certificate => "a certificate".to_owned(),
            Self::History(format) => format!("a history in the format {format}"),
        }
    }
}

/// `xml` without its declaration.
fn root_element(xml: &str) -> &str {
    let declared = xml.strip_prefix("<?xml").and_then(|rest| rest.split_once("?>"));
    declared.map_or(xml, |(_, rest)| rest).trim_start()
}

fn is_header_of_certificate(line: &str) -> bool {
    serde_json::from_str::<Value>(line).is_ok_and(|header| {
        header["format"].is_u64() && (header["model"].is_string() || header["consistency"].is_string())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_replaces_only_itself() {
        let own = [
            (Kind::JUnit, "<?xml version=\"1.0\"?>\n<testsuites>"),
            (Kind::Page, PAGE_HEAD),
            (Kind::Certificate, "{\"format\":1,\"consistency\":\"causal\"}\n"),
            (Kind::History(Format::Edn), "{:type :invoke, :f :read, :process 0}\n"),
        ];
        let others = ["run = './server'\n", "<?xml version=\"1.0\"?>\n<project>", "<!doctype html>\n<p>"];
        for (kind, own_text) in own {
            for text in own.iter().map(|(_, text)| *text).chain(others) {
                assert_eq!(kind.begins_like(text.as_bytes()), text == own_text, "{kind:?}: {text}");
            }
        }
    }
}
