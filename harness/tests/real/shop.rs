//! The application of `docs/tutorial/compose-file.md`, in images of this machine's PostgreSQL and Python.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use nemesis::programs::is_installed;
use serde_json::json;

use super::foreign::{block, tutorial_of};
use super::image_builder::ImageBuilder;
use super::program::{UNTIL_FOUND, Workdir};
use super::runner::Test;
use super::tutorials::commands;

pub(crate) const TESTS: &[Test] =
    &[Test::long("the_shop_of_the_tutorial_charges_twice_until_it_is_fixed", tutorial)];

const PAGE: &str = include_str!("../../../docs/tutorial/compose-file.md");

const PYTHON: &str = "/usr/bin/python3";

/// It takes the steps of the official image: it gives up root, and initialises the data with a server that has only a Unix socket.
const ENTRYPOINT: &str = r#"#!/bin/sh -e
[ "$HOME" = /home/app ] || HOME=/home/app exec gosu app "$0" "$@"
if [ ! -e "$PGDATA/PG_VERSION" ]; then
    initdb --username postgres --auth trust --no-sync
    echo 'host all all all trust' >>"$PGDATA/pg_hba.conf"
    pg_ctl --wait --options "-h ''" start
    psql --username postgres --file /docker-entrypoint-initdb.d/schema.sql
    pg_ctl --wait stop
fi
exec postgres -h 0.0.0.0
"#;

fn tutorial() {
    let has_libraries = Command::new(PYTHON).args(["-c", "import flask, psycopg2, pytest"]).output();
    let is_complete =
        postgres().is_some() && is_installed("gosu") && has_libraries.is_ok_and(|it| it.status.success());
    if !is_complete {
        skipped::stop("servers", "PostgreSQL, gosu, Flask, psycopg2 or pytest is not installed");
    }
    let workdir = Workdir::new();
    workdir.write("compose.yaml", block(PAGE, "A shop records").replace("build: .", "image: shop"));
    for name in ["schema.sql", "app.py", "test_shop.py"] {
        workdir.write(name, block(PAGE, &format!("`{name}`")));
    }
    workdir.write("postgres.tar", database_image());
    workdir.write("shop.tar", python_image());
    let [_init, _try_etcd, _run_correct, _run_broken, _pack, try_once, series] = commands(tutorial_of(PAGE));
    workdir.call(&try_once).exits(0);
    // One long run stands in for the series, which could miss the bug by chance.
    let run = series.strip_suffix(" --runs 10 --fail-fast").expect("the page has a series");
    let run = format!("{run} --seed 1 --progress none");
    workdir.call(&format!("{run} {UNTIL_FOUND}")).exits(1).says(&[
        "A test command failed",
        "web: under test",
        "db: server",
    ]);
    // During a long fault, several retries may be executed.
    let report = workdir.read("store/latest/report.html");
    let has_charged_again = (2..100).any(|charges| report.contains(&format!("assert {charges} == 1")));
    assert!(has_charged_again, "{}", workdir.json("store/latest/results.json")["reason"]);

    workdir.write("schema.sql", workdir.read("schema.sql").replace("text", "text PRIMARY KEY"));
    workdir.write("app.py", workdir.read("app.py").replace("RETURNING", "ON CONFLICT DO NOTHING RETURNING"));
    workdir.call(&format!("{run} --time-limit 10s")).finds_nothing();
}

/// The directory of Debian's newest server.
fn postgres() -> Option<PathBuf> {
    fs::read_dir("/usr/lib/postgresql").ok()?.flatten().map(|entry| entry.path()).max()
}

fn database_image() -> Vec<u8> {
    let server = postgres().expect("it is installed");
    let programs = server.join("bin");
    let modules = ["plpgsql.so", "dict_snowball.so"].map(|name| server.join("lib").join(name));
    let image = ImageBuilder::with(&["sh", "gosu"])
        .tree(&programs, &["bin/postgres", "bin/psql"])
        .tree(Path::new("/usr/share/postgresql"), &[])
        .directory("/usr/share/zoneinfo")
        .directory("/var/run/postgresql")
        .file("/usr/bin/locale", "#!/bin/sh\n")
        .file("/entrypoint", ENTRYPOINT);
    let image = modules.iter().fold(image, |image, module| image.copy(module, &module.to_string_lossy()));
    let env = [format!("PATH=/usr/bin:{}", programs.display()), "PGDATA=/data/pg".to_owned()];
    image
        .config(json!({ "Entrypoint": ["/entrypoint"], "Env": env, "Volumes": { "/data": {} } }))
        .archive("postgres:15")
}

fn python_image() -> Vec<u8> {
    let version = fs::read_link(PYTHON).expect("it is a link to one version");
    let module = |name: &str| format!("#!/bin/sh\nexec python3 -m {name} \"$@\"\n");
    ImageBuilder::with(&["sh"])
        .program(PYTHON.as_ref())
        .tree(&Path::new("/usr/lib").join(version), &["lib-dynload"])
        .tree(Path::new("/usr/lib/python3"), &["_psycopg.cpython"])
        .file("/usr/bin/flask", module("flask"))
        .file("/usr/bin/pytest", module("pytest"))
        .config(json!({ "WorkingDir": "/app" }))
        .archive("shop:latest")
}
