//! `.ci/release`, with which the GitHub action installs a released binary. A directory stands in for the releases.

use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use crate::home::{Ended, Home};

/// The exit code that tells the action to build the program.
const NO_BINARY: i32 = 3;

const TARGET: &str = "x86_64-unknown-linux-gnu";
const ARCHIVE: &str = "releases/v1.2.3/tribunal-v1.2.3-x86_64-unknown-linux-gnu.tar.gz";
const PROGRAM: &str = "#!/bin/sh\necho released\n";

/// A small checkout with the script, and its release.
struct Checkout(Home);

impl Checkout {
    /// `None` if the script cannot download on this machine.
    fn released() -> Option<Self> {
        let has_curl = Command::new("curl").arg("--version").output().is_ok();
        if skipped::unless(has_curl, "curl", "the installation of a release") {
            return None;
        }
        let home = Home::with(&[
            (".ci/release", include_str!("../../../.ci/release")),
            ("Cargo.toml", "[workspace.package]\nversion = \"1.2.3\"\n"),
        ]);
        let sources = ["docs/a.md", "harness/a.rs", "histories/a.rs", "nemesis/a.rs", "systems/a.rs"];
        for file in
            sources.into_iter().chain(["Cargo.lock", "rust-toolchain.toml", "README.md", "LICENSE-MIT"])
        {
            home.write(file, "");
        }
        let program = home.write("program", PROGRAM);
        fs_err::set_permissions(program, PermissionsExt::from_mode(0o755)).expect("the file is ours");
        let checkout = Self(home);
        checkout.script(&["pack", "program", TARGET, "releases/v1.2.3"]).prints(0, &[]);
        checkout.script(&["checksums", "releases/v1.2.3"]).prints(0, &[]);
        Some(checkout)
    }

    fn script(&self, args: &[&str]) -> Ended {
        Ended::of(Command::new("bash").arg(".ci/release").args(args).current_dir(self.0.path()))
    }

    fn install(&self, target: &str) -> Ended {
        self.script(&["install", &format!("file://{}/releases", self.0.path().display()), "bin", target])
    }

    fn check_refused(&self, target: &str, code: i32, reason: &str) {
        let ended = self.install(target);
        assert_eq!(ended.code, code, "{}", ended.err);
        assert!(ended.err.contains(reason), "{}", ended.err);
        assert!(!self.0.path().join("bin").exists(), "something was installed");
    }
}

#[test]
fn the_release_of_the_same_sources_is_installed() {
    let Some(checkout) = Checkout::released() else { return };
    checkout.0.write("harness/target/output", "no source");
    checkout.install(TARGET).prints(0, &["Installed"]);
    Ended::of(&mut Command::new(checkout.0.path().join("bin/tribunal"))).prints(0, &["released"]);
}

#[test]
#[ignore = "long"]
fn without_a_release_for_these_sources_and_this_target_the_program_must_be_built() {
    let Some(checkout) = Checkout::released() else { return };
    checkout.check_refused("riscv64gc-unknown-linux-gnu", NO_BINARY, "the release has no");
    checkout.0.write("harness/a.rs", "a later commit");
    checkout.check_refused(TARGET, NO_BINARY, "built from other sources");
    checkout.0.write("Cargo.toml", "[workspace.package]\nversion = \"1.2.4\"\n");
    checkout.check_refused(TARGET, NO_BINARY, "v1.2.4/SOURCE_DIGEST cannot be downloaded");
}

#[test]
fn an_archive_with_a_wrong_checksum_is_an_error() {
    let Some(checkout) = Checkout::released() else { return };
    checkout.0.write("program", "#!/bin/sh\necho replaced\n");
    checkout.script(&["pack", "program", TARGET, "releases/v1.2.3"]).prints(0, &[]);
    checkout.check_refused(TARGET, 1, "but the release lists");
}

#[test]
fn the_metadata_for_binstall_names_the_program_in_the_archive() {
    let Some(checkout) = Checkout::released() else { return };
    let manifest: toml::Table = include_str!("../../Cargo.toml").parse().expect("cargo has read it");
    let expand = |key: &str| {
        let template = manifest["package"]["metadata"]["binstall"][key].as_str().expect("it is a template");
        let template =
            template.replace("{ repo }/releases/download", "releases").replace("{ version }", "1.2.3");
        template.replace("{ name }", "tribunal").replace("{ bin }", "tribunal").replace("{ target }", TARGET)
    };
    assert_eq!(expand("pkg-url"), ARCHIVE);
    let mut extract = Command::new("tar");
    extract.args(["xzOf", ARCHIVE, &expand("bin-dir")]).current_dir(checkout.0.path());
    Ended::of(&mut extract).prints(0, &[PROGRAM]);
}
