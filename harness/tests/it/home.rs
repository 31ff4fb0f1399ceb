//! A temporary directory in which the program is called, as users call it.

use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::{env, fs};

use serde_json::Value;
use tempfile::TempDir;

pub(crate) struct Home(TempDir);

/// Exit code and output of a call.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Ended {
    pub(crate) code: i32,
    pub(crate) out: String,
    pub(crate) err: String,
}

impl Home {
    pub(crate) fn new() -> Self {
        Self(tempfile::tempdir().expect("there is room for temporary files"))
    }

    pub(crate) fn with(files: &[(&str, &str)]) -> Self {
        let home = Self::new();
        files.iter().for_each(|(name, text)| drop(home.write(name, text)));
        home
    }

    pub(crate) fn path(&self) -> &Path {
        self.0.path()
    }

    pub(crate) fn is_empty(&self) -> bool {
        fs::read_dir(self.path()).expect("the directory is there").next().is_none()
    }

    pub(crate) fn write(&self, name: &str, text: &str) -> PathBuf {
        let path = self.path().join(name);
        fs::create_dir_all(path.parent().expect("it is in the directory"))
            .expect("the directory can be written");
        fs::write(&path, text).expect("the directory can be written");
        path
    }

    pub(crate) fn read(&self, name: &str) -> String {
        fs_err::read_to_string(self.path().join(name)).expect("it was written")
    }

    pub(crate) fn json(&self, name: &str) -> Value {
        serde_json::from_str(&self.read(name)).expect("it is JSON")
    }

    /// A `PATH` in which the programs in this directory come first.
    pub(crate) fn search_path(&self) -> String {
        format!("{}:{}", self.path().display(), env::var("PATH").expect("there is a path"))
    }

    /// The program with the words of `line`.
    pub(crate) fn command(&self, line: &str) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_tribunal"));
        command.args(line.split_whitespace()).current_dir(self.path());
        // This test may itself run in such a job.
        command.env_remove("GITHUB_ACTIONS").env_remove("GITHUB_STEP_SUMMARY");
        command
    }

    pub(crate) fn run(&self, line: &str) -> Ended {
        Ended::of(&mut self.command(line))
    }

    /// Starts the program, and waits for its first line of progress that counts a run.
    pub(crate) fn start(&self, line: &str) -> Child {
        let mut command = self.command(line);
        let mut running = command
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("the program can be started");
        let progress = BufReader::new(running.stderr.as_mut().expect("it is piped"))
            .lines()
            .find(|line| !line.as_ref().is_ok_and(|line| line.contains(" runs 0,")));
        assert!(progress.is_some_and(|line| line.is_ok()), "there is no progress");
        running
    }

    pub(crate) fn call(&self, args: &[&str]) -> Ended {
        Ended::of(self.command("").args(args))
    }
}

impl Ended {
    pub(crate) fn of(command: &mut Command) -> Self {
        Self::with(command.output().expect("the program can be started"))
    }

    pub(crate) fn with(output: Output) -> Self {
        let text = |bytes| String::from_utf8(bytes).expect("the program writes text");
        let code = output.status.code().expect("the program ends by itself");
        Self { code, out: text(output.stdout), err: text(output.stderr) }
    }

    pub(crate) fn json(&self) -> Value {
        serde_json::from_str(&self.out).unwrap_or_else(|error| panic!("{error}: {self:?}"))
    }

    /// Checks the exit code, and that standard output has all of `words`.
    #[track_caller]
    pub(crate) fn prints(&self, code: i32, words: &[&str]) -> &Self {
        self.has(code, &self.out, words)
    }

    /// Checks the exit code, and that standard output begins with `words`.
    #[track_caller]
    pub(crate) fn begins(&self, code: i32, words: &str) -> &Self {
        assert!(self.out.starts_with(words), "{words:?} does not begin {self:?}");
        self.prints(code, &[])
    }

    /// Checks that standard output has none of `words`.
    #[track_caller]
    pub(crate) fn omits(&self, words: &[&str]) -> &Self {
        assert!(!words.iter().any(|word| self.out.contains(word)), "one of {words:?} is in {}", self.out);
        self
    }

    /// Checks the exit code, and that standard error has all of `words`.
    #[track_caller]
    pub(crate) fn complains(&self, code: i32, words: &[&str]) -> &Self {
        self.has(code, &self.err, words)
    }

    /// Checks that the only output is an error in one sentence with all of `words`.
    #[track_caller]
    pub(crate) fn expect_sentence(&self, code: i32, words: &[&str]) {
        let Self { err, out, .. } = self.complains(code, words);
        assert!(err.starts_with("tribunal: ") && err.lines().count() == 1 && out.is_empty(), "{self:?}");
    }

    #[track_caller]
    fn has(&self, code: i32, text: &str, words: &[&str]) -> &Self {
        assert_eq!(self.code, code, "{}{}", self.out, self.err);
        contains(text, words);
        self
    }
}

#[track_caller]
pub(crate) fn contains(text: &str, words: &[&str]) {
    for word in words {
        assert!(text.contains(word), "{word:?} is not in {text}");
    }
}

/// The items of a list.
#[track_caller]
pub(crate) fn items(list: &Value) -> impl Iterator<Item = &Value> + Clone {
    list.as_array().expect("it is a list").iter()
}

/// The text of a string.
#[track_caller]
pub(crate) fn text(string: &Value) -> &str {
    string.as_str().expect("it is a string")
}
