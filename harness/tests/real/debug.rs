//! `tribunal inspect` looks inside the nodes of a simulated run.

use std::fs;

use super::program::Workdir;
use super::runner::Test;

pub(crate) const TESTS: &[Test] = &[
    Test::long("a_simulated_node_can_be_inspected_at_any_moment", inspect),
    Test::long("the_command_for_java_frames_works_at_a_failure", || {
        let source = "class S { static void giveUp() { System.exit(3); } \
            public static void main(String[] arguments) throws Exception { Thread.sleep(1500); giveUp(); } }";
        own_frames(&["java", "javac", "jhsdb"], ("S.java", source), "javac S.java", "java -cp . S # S.class");
    }),
    Test::short("the_command_for_python_frames_works_at_a_failure", || {
        let source = "import os, time\ndef giveUp(): os.abort()\ntime.sleep(1.5)\ngiveUp()";
        own_frames(&["/usr/bin/python3", "py-spy"], ("s.py", source), "true", "/usr/bin/python3 s.py");
    }),
    Test::long("the_command_for_javascript_frames_works_at_a_failure", || {
        let source = "setTimeout(function giveUp() { process.exit(3) }, 1500)";
        own_frames(&["node", "gdb"], ("s.js", source), "true", "node s.js");
    }),
];

/// Each node counts seconds in a file. At the third, a child of the shell of n2 crashes.
const MANIFEST: &str = r#"
nodes = 2
run = '''
for count in 1 2 3; do echo $count > count; sleep 1; done
test {name} = n1 && exec sleep 1000
sh -c 'kill -SEGV $$'
exit $?
'''
env.GREETING = "hello from {name}"
ready = "true"
client = '''while read -r line; do echo '{"ok": 1}'; done'''
"#;

const KILL: &str = "[[fault]]\nfrom = '0.5s'\nuntil = '2s'\nfault = 'kill'\ntarget = ['n1']\n";

fn inspect() {
    let workdir = Workdir::new();
    workdir.write("shell.toml", MANIFEST);
    workdir.write("echo.toml", "operations.echo.value = 1\nrules = [{ echoes = 'echo' }]");
    workdir.write("kill.toml", KILL);
    let options = "--system shell.toml --workload echo.toml --schedule kill.toml -c 1 -r 2 --time-limit 4s";
    workdir.call(&format!("run --world sim --seed 1 {options}")).exits(1).says(&["n2 exited by itself"]);
    let run = workdir.latest();
    let recorded = || {
        (
            workdir.runs(),
            fs::read_dir(&run).expect("it exists").count(),
            workdir.read("store/latest/results.json"),
        )
    };
    let before = recorded();
    let inspect = |options: &str| workdir.call(&format!("inspect latest {options}")).omits(&["diverged"]);

    inspect("--stacks")
        .exits(0)
        .says(&["gets the fatal signal SIGSEGV", "kill", "(sleep), 1 thread"])
        .omits(&["(exe)"]);
    inspect("--node n2 --at 1.5s --files --core")
        .exits(0)
        .says(&["files     n2-at-1.5s", "n2-at-1.5s/core."]);
    assert_eq!(workdir.read("n2-at-1.5s/data/count"), "2\n");
    let command =
        inspect("--node n2 --at 0.25s --exec 'cat count; sleep 2; cat count; echo $GREETING; exit 9'");
    assert_eq!(command.exits(9).printed, "1\n3\nhello from n2\n");
    let script = r#"printf 'cat count\nexit 4\n' | "$0" inspect latest --node n2 --at 1.5s --shell"#;
    let shell =
        workdir.spawn(workdir.command("sh").args(["-c", script, env!("CARGO_BIN_EXE_tribunal")])).end();
    assert_eq!(shell.exits(4).printed, "2\n");

    inspect("--node n1 --at 1s --stacks")
        .exits(254)
        .says(&["n1 is down at 1s: it ran until 0.5s, and starts at 2.00"]);
    inspect("--node n1 --at 0.5s --stacks").exits(0).says(&["waiting in clock_nanosleep"]);
    inspect("--node n1 --at 1s --files --out copies").exits(0);
    assert_eq!(workdir.read("copies/n1-at-1s/data/count"), "1\n");
    inspect("--node n7 --stacks").exits(254).says(&["it has n1, n2"]);
    inspect("--at 1s --core").exits(254).says(&["--core needs --node"]);
    inspect("--at 1h --stacks").exits(254).says(&["the run ended at"]);
    inspect("--node n2 --around 1.5s").exits(0).says(&["--at 1.5s --node n2 --stacks"]);
    assert_eq!(recorded(), before);

    workdir.write("store/latest/system/shell.toml", MANIFEST.replace("sleep 1;", "sleep 1; sync;"));
    workdir.call("inspect latest --at 1.5s --stacks").exits(0).says(&["diverged", "changed"]);
    workdir.call("run --world sim --system vr --workload register --time-limit 1s --seed 1").exits(0);
    inspect("--stacks").exits(254).says(&["needs a run of simulated processes", "--system vr-processes"]);
}

/// Follows the advice of `--stacks` for a program that fails in its function `giveUp`.
fn own_frames(tools: &[&str], (file, source): (&str, &str), build: &str, run: &str) {
    let workdir = Workdir::new();
    let shell = |script: &str| {
        let script = format!("tribunal() {{ \"$0\" \"$@\"; }}; {script}");
        workdir.spawn(workdir.command("sh").args(["-c", &script, env!("CARGO_BIN_EXE_tribunal")])).end()
    };
    if let Some(tool) = tools.iter().find(|tool| shell(&format!("command -v {tool}")).printed.is_empty()) {
        skipped::stop(tool, "it is not installed");
    }
    workdir.write(file, source);
    shell(build).exits(0);
    workdir.write("s.toml", format!("nodes = 1\nrun = 'exec {run}'\ntests.wait = 'sleep 1'"));
    workdir.call("run --world sim --system s.toml --seed 1 --time-limit 5s").exits(1);

    let stacks = workdir.call("inspect latest --stacks").exits(0).omits(&["giveUp"]).printed;
    let advice = stacks.lines().find(|line| line.contains("frames, run")).expect("there is advice");
    let mut output = shell(advice.split_once(": ").expect("it has a command").1).exits(0);
    if let Some(command) = output.printed.lines().find_map(|line| line.strip_prefix("  frames    ")) {
        output = shell(command).exits(0);
    }
    output.says(&["giveUp"]);
}
