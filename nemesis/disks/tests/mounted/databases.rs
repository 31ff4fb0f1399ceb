//! Real databases on a mounted disk.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use super::Machine;

/// Commits 50 rows, says so, and waits to be killed.
const WRITER: &str = r"
import sqlite3, sys
path, mode, syncs = sys.argv[1:]
db = sqlite3.connect(path, isolation_level=None)
db.execute('pragma synchronous=extra')
db.execute(f'pragma journal_mode={mode}').fetchall()
db.execute('create table t (n integer primary key)')
db.execute('pragma wal_checkpoint(truncate)').fetchall()
db.execute(f'pragma synchronous={syncs}')
for n in range(50):
    db.execute('insert into t values (?)', (n,))
print('committed', flush=True)
sys.stdin.read()
";

const READER: &str = r"
import sqlite3, sys
db = sqlite3.connect(sys.argv[1])
print(db.execute('select count(*) from t').fetchone()[0], db.execute('pragma integrity_check').fetchone()[0])
";

/// SQLite promises this for each mode. With `full`, the removal of a rollback journal is not synced, so the last commit is rolled back.
const PROMISES: [(&str, &str, &str); 6] = [
    ("wal", "full", "50 ok"),
    ("wal", "normal", "0 ok"),
    ("wal", "off", "0 ok"),
    ("delete", "extra", "50 ok"),
    ("delete", "full", "49 ok"),
    ("delete", "off", "0 ok"),
];

pub(crate) fn sqlite_keeps_what_its_mode_promises() {
    if !Command::new("python3").args(["-c", "import sqlite3"]).status().is_ok_and(|status| status.success()) {
        skipped::stop("python3", "python3 is not installed, or has no SQLite");
    }
    for (mode, syncs, expected) in PROMISES {
        assert_eq!(rows_after_power_loss(mode, syncs), expected, "{mode} {syncs}");
    }
}

fn rows_after_power_loss(mode: &str, syncs: &str) -> String {
    let mut machine = Machine::new();
    let path = machine.path("db");
    let mut writer = Command::new("python3");
    writer.args(["-c", WRITER]).arg(&path).args([mode, syncs]).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut writer = writer.spawn().expect("python3 was there a moment ago");
    let mut message = String::new();
    BufReader::new(writer.stdout.take().expect("it is piped")).read_line(&mut message).expect("it is text");
    assert_eq!(message, "committed\n");
    writer.kill().expect("it waits");
    writer.wait().expect("it was killed");
    machine.lose_power();
    let reader = Command::new("python3").args(["-c", READER]).arg(&path).output().expect("python3 is there");
    String::from_utf8_lossy(&reader.stdout).trim().to_owned()
}
