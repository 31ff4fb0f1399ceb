//! The server of `combinations.c` as a system of one node. It needs only a C compiler.

use super::program::Workdir;

/// A directory in which `server` is compiled with these `flags`, and `kv.toml` describes it without a flaw.
pub(crate) fn built(flags: &[&str]) -> Workdir {
    let workdir = Workdir::new();
    workdir.write("server.c", include_str!("combinations.c"));
    workdir.spawn(workdir.command("cc").args(flags).args(["server.c", "-o", "server"])).end().exits(0);
    describe(&workdir, "run = ['./server', 'none']");
    workdir
}

/// Writes `kv.toml` with these `keys`, which include `run`.
pub(crate) fn describe(workdir: &Workdir, keys: &str) {
    let manifest = format!(
        "{keys}\nnodes = 1\nready = {{ tcp = '{{ip}}:8000' }}\n\
         [client]\nprotocol = 'http'\nport = 8000\noperations.read.path = '/{{key}}'\n\
         operations.append = {{ method = 'POST', path = '/{{key}}/{{value|text}}' }}"
    );
    workdir.write("kv.toml", manifest);
}
