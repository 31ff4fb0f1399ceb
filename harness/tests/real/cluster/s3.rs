//! Machines that share nothing but a bucket of an S3-compatible store, with the commands of docs/how-to/ci.md.

use std::fs;
use std::net::{Ipv4Addr, TcpListener, TcpStream};

use super::{START_TIMEOUT, Site, has};
use crate::suite::runner::Test;
use crate::suite::wait::await_that;

pub(super) const TEST: Test = Test::long("a_campaign_over_an_s3_store_comes_to_the_same", || {
    if !has("moto_server") || !has("rclone") {
        skipped::stop("s3", "moto or rclone is not installed");
    }
    campaign();
});

/// The documentation, whose commands are run.
const MANUAL: &str = include_str!("../../../../docs/how-to/ci.md");

fn campaign() {
    let mut site = Site::new();
    let port = free_port();
    site.daemon("moto_server", &format!("-H 127.0.0.1 -p {port}"));
    let is_up = || TcpStream::connect((Ipv4Addr::LOCALHOST, port)).is_ok();
    assert!(await_that(START_TIMEOUT, is_up), "the store does not start");
    let settings = [
        ("RCLONE_CONFIG", "/dev/null".to_owned()),
        ("RCLONE_CONFIG_STORE_TYPE", "s3".to_owned()),
        ("RCLONE_CONFIG_STORE_PROVIDER", "Other".to_owned()),
        ("RCLONE_CONFIG_STORE_ENDPOINT", format!("http://127.0.0.1:{port}")),
        ("RCLONE_CONFIG_STORE_ACCESS_KEY_ID", "test".to_owned()),
        ("RCLONE_CONFIG_STORE_SECRET_ACCESS_KEY", "test".to_owned()),
        ("NO_PROXY", "127.0.0.1".to_owned()),
    ];
    site.workdir.variables.extend(settings);
    shell(&site, "", "rclone mkdir store:bucket");
    site.workdir.call("campaign plan ci.toml --seed 3 --shards 2 --directory nightly").exits(0);
    shell(&site, "", &documented("first"));
    for shard in ["0", "1"] {
        shell(&site, shard, &documented("each machine").replace("$SHARD", shard));
    }
    fs::rename(site.workdir.path("nightly"), site.workdir.path("planned")).expect("it can be moved");
    shell(&site, "", &documented("at last"));
    site.expect_the_same("nightly");
}

/// The commands in the documentation behind the comment `# when`, up to the next comment or empty line.
fn documented(when: &str) -> String {
    let lines = MANUAL.lines().map(str::trim).skip_while(|line| *line != format!("# {when}")).skip(1);
    let commands: Vec<&str> = lines.take_while(|line| !line.is_empty() && !line.starts_with('#')).collect();
    assert!(!commands.is_empty(), "the documentation has no commands for {when:?}");
    commands.join("\n")
}

/// Runs commands in a directory of the site, which stands for a machine.
fn shell(site: &Site, machine: &str, commands: &str) {
    let directory = site.workdir.path(machine);
    fs::create_dir_all(&directory).expect("the directory can be written");
    let program = env!("CARGO_BIN_EXE_tribunal");
    let script = format!("tribunal() {{ {program:?} \"$@\"; }}\n{commands}");
    let mut bash = site.workdir.command("bash");
    let output = bash.args(["-c", &script]).env_remove("AWS_CA_BUNDLE").current_dir(directory).output();
    let output = output.expect("there is a shell");
    // Merging exits with the verdict.
    assert!(matches!(output.status.code(), Some(0 | 1)), "{commands}: {output:?}");
}

fn free_port() -> u16 {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("there is a free port");
    listener.local_addr().expect("it is bound").port()
}
