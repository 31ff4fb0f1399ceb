//! The probes of a manifest that start no program.

use super::program::Workdir;

const MANIFEST: &str = r#"
nodes = 2
run = "exec python3 -S probed.py {name}"
client = """while read -r line; do echo '{"ok": 1}'; done"""
ready = { http = "http://{name}:7000/health", pattern = "^ok$" }
primary = { tcp = "{ip}:7000", send = "role\n", pattern = 'is {name}\.' }
values = [
  { tcp = "localhost:7000", send = "silence", pattern = "(?<never>.)" },
  { http = "http://{ip}:7000/status", body = "asked by {name}", pattern = 'term (?<term>\d+)' },
  { tcp = "{ip}:7000", send = "commit\n", pattern = 'commit (?<commit>\d+)' },
  { tcp = "{ip}:7001", pattern = "(?<never>.)" },
  { http = "http://{ip}:7000/flood", pattern = "(?<never>.)", every = "1h" },
]"#;

/// Probes that hang or fail do not keep the others from running.
pub(crate) fn check(world: &str) {
    let workdir = Workdir::new();
    workdir.write("kv.toml", MANIFEST);
    workdir.write("probed.py", include_str!("probed.py"));
    workdir.write("echo.toml", "operations.echo.value = 1\nrules = [{ echoes = 'echo' }]");
    let run = format!("--world {world} --system kv.toml --workload echo.toml -c 1 -r 10 --seed 1");
    let read = |name: &str| workdir.so_far(name);
    let has_seen_all = || {
        let events = read("n1/events.jsonl");
        events.contains(r#"{"term":"42"}"#)
            && events.contains(r#"{"commit":"17"}"#)
            && read("n1/values/4.log").contains("refused")
            && read("n1/values/5.log").ends_with("the reply is longer than 1 MiB\n")
    };
    if world == "sim" {
        workdir.run(&format!("{run} --time-limit 1s")).exits(0);
    } else {
        workdir.run_until(&run, || has_seen_all() && read("n2/events.jsonl").contains("became-primary"));
    }
    let events = read("n1/events.jsonl");
    assert!(has_seen_all(), "{events}");
    for wrong in ["became-primary", "never", r#"{"term":"4"}"#, r#"{"commit":"1"}"#] {
        assert!(!events.contains(wrong), "{events}");
    }
    assert!(read("n2/events.jsonl").contains("became-primary"));
    assert_eq!(read("n1/ready.log"), "HTTP/1.1 200 \r\nContent-Length: 2\r\n\r\nok");
}
