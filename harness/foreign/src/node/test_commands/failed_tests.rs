//! Reads the names of the failed tests from the output of pytest, unittest, `go test`, `cargo test` and cargo-nextest.

use std::collections::BTreeSet;

use histories::plain;
use serde::Deserialize;

const TESTS_MAX: usize = 100;
const NAME_CHARS_MAX: usize = 300;

/// A line of `go test -json`.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct GoEvent {
    action: String,
    package: String,
    test: String,
}

/// The names in alphabetical order. They have no line numbers, so they survive an edit.
pub(super) fn names_in(output: &str) -> Vec<String> {
    let lines = Vec::from_iter(output.lines());
    let mut names: BTreeSet<String> = lines.iter().filter_map(|line| in_one_line(line)).collect();
    names.extend(of_go(&lines));
    // cargo-nextest repeats what each test has printed, under a shorter name.
    if names.is_empty() {
        names.extend(of_cargo(&lines));
    }
    if names.is_empty() {
        names.extend(lines.iter().filter_map(|line| of_pytest_heading(line)));
    }
    let shown = |name: &String| plain(&name.chars().take(NAME_CHARS_MAX).collect::<String>());
    names.iter().take(TESTS_MAX).map(shown).collect()
}

fn in_one_line(line: &str) -> Option<String> {
    of_pytest(line).or_else(|| of_unittest(line)).or_else(|| of_nextest(line)).map(str::to_owned)
}

/// `FAILED tests/test_a.py::test_b - message`, or `ERROR tests/test_a.py` if that cannot be imported.
fn of_pytest(line: &str) -> Option<&str> {
    let rest = line.strip_prefix("FAILED ").or_else(|| line.strip_prefix("ERROR "))?;
    let name = rest.split(" - ").next()?.trim_end();
    let file = name.split("::").next()?;
    (!file.contains(' ') && file.rsplit_once('.').is_some_and(|(_, extension)| extension == "py"))
        .then_some(name)
}

/// `____ test_b ____`, which is all that pytest says without its summary.
fn of_pytest_heading(line: &str) -> Option<String> {
    let name = line.strip_prefix("__")?.strip_suffix("__")?.trim_matches('_').strip_prefix(' ')?.trim_end();
    (!name.is_empty()).then(|| name.to_owned())
}

/// `FAIL: test_b (test_a.Case.test_b)`.
fn of_unittest(line: &str) -> Option<&str> {
    let rest = line.strip_prefix("FAIL: ").or_else(|| line.strip_prefix("ERROR: "))?;
    let (method, class) = rest.split_once(" (")?;
    (method.starts_with("test") && !method.contains(' ') && class.contains(')')).then_some(rest)
}

/// `FAIL [   0.004s] (1/2) kv tests::b`.
fn of_nextest(line: &str) -> Option<&str> {
    let (_, rest) = line.trim_start().strip_prefix("FAIL [")?.split_once("s] ")?;
    Some(rest.strip_prefix('(').and_then(|rest| rest.split_once(") ")).map_or(rest, |(_, name)| name))
}

/// `--- FAIL: TestB (0.00s)`, and later the line of its package. A test also fails with each of its subtests, and is left out then.
fn of_go(lines: &[&str]) -> Vec<String> {
    let mut names = BTreeSet::new();
    let mut in_package = Vec::new();
    for line in lines {
        if let Some(rest) = line.trim_start().strip_prefix("--- FAIL: ") {
            in_package.extend(rest.split(' ').next());
        } else if let Some(package) = line.strip_prefix("FAIL\t").and_then(|rest| rest.split('\t').next()) {
            names.extend(in_package.drain(..).map(|test| format!("{package}.{test}")));
        } else if line.starts_with('{')
            && let Ok(GoEvent { action, package, test }) = serde_json::from_str(line)
            && action == "fail"
        {
            names.insert(format!("{package}.{test}"));
        }
    }
    names.extend(in_package.into_iter().map(str::to_owned));
    let has_subtest = |name: &String| {
        let prefix = format!("{name}/");
        names.range(prefix.clone()..).next().is_some_and(|next| next.starts_with(&prefix))
    };
    names.iter().filter(|name| !has_subtest(name)).cloned().collect()
}

/// `test tests::b ... FAILED`, and the list below `failures:`, which also a quiet run has.
fn of_cargo(lines: &[&str]) -> Vec<String> {
    let mut names = Vec::new();
    let mut is_in_list = false;
    for line in lines {
        let listed = if is_in_list { line.strip_prefix("    ") } else { None };
        is_in_list = listed.is_some() || *line == "failures:";
        let name = listed.or_else(|| line.strip_prefix("test ")?.strip_suffix(" ... FAILED"));
        let name = name.and_then(|name| name.trim_end_matches(" - should panic").split(" (line ").next());
        names.extend(name.map(str::to_owned));
    }
    names
}

#[cfg(test)]
mod tests {
    use super::names_in;

    fn check(output: &str, expected: &[&str]) {
        assert_eq!(names_in(output), expected);
    }

    #[test]
    fn the_failed_tests_of_python_are_named() {
        check(
            "___ test_b ___\nFAILED a.py::test_b[x y] - assert 1\nERROR c.py - bad",
            &["a.py::test_b[x y]", "c.py"],
        );
        check("___ test_b ___\n_ _ _ _ _\n1 failed", &["test_b"]);
        check("FAIL: test_b (a.Case.test_b)\nFAILED (failures=1)", &["test_b (a.Case.test_b)"]);
    }

    #[test]
    fn those_of_go_have_their_package_and_subtest() {
        check(
            "--- FAIL: TestA (0.1s)\n    --- FAIL: TestA/b (0.1s)\nFAIL\nFAIL\tkv/log\t0.2s",
            &["kv/log.TestA/b"],
        );
        check("--- FAIL: TestA (0.1s)\n--- FAIL: TestAB (0.1s)\nFAIL", &["TestA", "TestAB"]);
        check(r#"{"Action":"fail","Package":"kv","Test":"TestA"}"#, &["kv.TestA"]);
    }

    #[test]
    fn those_of_rust_have_no_line_numbers() {
        check("test a ... ok\ntest b::c ... FAILED\nfailures:\n\nfailures:\n    b::c\n\n    text", &["b::c"]);
        check("failures:\n    src/lib.rs - get (line 12)\n", &["src/lib.rs - get"]);
        check("        FAIL [   0.004s] (1/2) kv b::c\ntest b::c ... FAILED", &["kv b::c"]);
    }

    #[test]
    fn other_errors_name_no_test() {
        check("ERROR no connection - retrying\nFAILED to open a.py\nERROR: timeout (5 s)", &[]);
    }
}
