//! Compiles the agent that simulated JVMs load. Cargo cannot make a shared library a dependency, so this calls the compiler itself.

use std::env;
use std::path::PathBuf;
use std::process::Command;

fn main() {
    println!("cargo::rerun-if-changed=jvm-agent");
    let variable = |name: &str| env::var_os(name).filter(|value| !value.is_empty());
    let required = |name: &str| variable(name).expect("cargo sets it");
    if required("CARGO_CFG_TARGET_OS") != "linux" || required("CARGO_CFG_TARGET_ARCH") != "x86_64" {
        return;
    }
    // Under `cargo clippy`, the wrapper is Clippy.
    let mut words = variable("RUSTC_WORKSPACE_WRAPPER").into_iter().chain([required("RUSTC")]);
    let mut rustc = Command::new(words.next().expect("there is a compiler"));
    rustc.args(words).args([
        "--edition=2024",
        "--crate-type=cdylib",
        "--crate-name=jvm_agent",
        "jvm-agent/lib.rs",
    ]);
    rustc.args(["-Copt-level=s", "-Clto", "-Cpanic=abort", "-Cstrip=symbols"]);
    // It names no C library, so it loads with glibc and with musl.
    rustc.args(["-Ctarget-feature=-crt-static", "-Clink-arg=-nostdlib"]);
    if let Some(linker) = variable("RUSTC_LINKER") {
        rustc.arg(format!("-Clinker={}", linker.display()));
    }
    rustc.arg("--target").arg(required("TARGET"));
    rustc.arg("-o").arg(PathBuf::from(required("OUT_DIR")).join("jvm-agent.so"));
    assert!(rustc.status().is_ok_and(|status| status.success()), "this has failed: {rustc:?}");
}
