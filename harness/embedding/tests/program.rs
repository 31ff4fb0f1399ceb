//! `run_service` makes a program of a protocol with operations of its own.

use std::path::Path;
use std::process::{Command, ExitCode};
use std::{env, fs};

use libtest_mimic::{Arguments, Trial};
use serde::{Deserialize, Serialize};
use tribunal_test::{ClientTable, Io, NodeId, Operation, Protocol, Request};

/// If it is set, this test is the program.
const AS_PROGRAM: &str = "TEST_AS_PROGRAM";

const WORKLOAD: &str = "operations.Next = {}\nrules = [{ unique = 'Next' }]";

#[derive(Debug, Clone, Serialize, Deserialize)]
enum IdOp {
    Next,
}

impl Operation for IdOp {
    type Answer = u64;
}

/// Hands out ids, and forgets them when it is restarted.
#[derive(Default)]
struct Ids {
    last: u64,
    clients: ClientTable<u64>,
}

impl Protocol<IdOp> for Ids {
    type Message = ();
    type Record = ();
    type Timer = ();

    const NAME: &'static str = "ids";
    const HAS_LEADER: bool = false;

    fn start(_: Vec<()>, _: &mut Io<'_, Self, IdOp>) -> Self {
        Self::default()
    }

    fn on_request(&mut self, request: Request<IdOp>, io: &mut Io<'_, Self, IdOp>) {
        let next = |_: &IdOp| {
            self.last += 1;
            self.last
        };
        if let Some(id) = self.clients.apply(&request, next) {
            io.answer(&request, id);
        }
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Io<'_, Self, IdOp>) {}

    fn on_timeout(&mut self, (): (), _: &mut Io<'_, Self, IdOp>) {}
}

fn main() -> ExitCode {
    if env::var_os(AS_PROGRAM).is_some() {
        return tribunal_test::run_service::<Ids, IdOp>();
    }
    let test = Trial::test("a_service_is_run_with_a_workload_file_and_its_failure_is_explained", || {
        let directory = tempfile::tempdir()?;
        fs::write(directory.path().join("ids.toml"), WORKLOAD)?;
        let expect = |line: &str, code, words| expect(directory.path(), line, code, words);
        let run =
            "run --world sim --system ids --nodes 1 --workload ids.toml --seed 1 --time-limit 10s --rate 20";
        expect(&format!("{run} --nemesis pause"), 0, "VALID");
        expect(&format!("{run} --nemesis kill"), 1, "INVALID");
        expect("explain latest", 1, "The failure became ");
        expect("inspect latest --at 0.1s", 0, "when n1 was: ");
        Ok(())
    });
    libtest_mimic::run(&Arguments::from_args(), vec![test]).exit_code()
}

fn expect(directory: &Path, line: &str, code: i32, words: &str) {
    let output = Command::new(env::current_exe().expect("the test has a path"))
        .env(AS_PROGRAM, "1")
        .current_dir(directory)
        .args(line.split(' '))
        .output()
        .expect("it starts");
    let text = String::from_utf8_lossy(&output.stdout);
    assert_eq!(output.status.code(), Some(code), "{text}{}", String::from_utf8_lossy(&output.stderr));
    assert!(text.contains(words), "{text}");
}
