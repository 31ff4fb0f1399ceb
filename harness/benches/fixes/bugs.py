"""The bugs of the benchmark. Each can write its versions into a project directory."""

import os
import re
import shutil
import subprocess
from dataclasses import dataclass, field
from pathlib import Path
from typing import ClassVar

HERE = Path(__file__).resolve().parent
CHECKOUT = HERE.parents[2]
HARMLESS = ("log line", "-O2", "interval")


@dataclass
class Build:
    """What tribunal needs in order to test one version."""

    options: list[str] = field(default_factory=list)
    environment: dict[str, str] = field(default_factory=dict)


@dataclass
class Bug:
    name: str
    # Options that let the search find the bug soon.
    hints: str
    edits: ClassVar[tuple[str, ...]] = (*HARMLESS, "narrowed", "fixed")

    def build(self, edit: str, project: Path, cache: Path) -> Build:
        """Makes the version with `edit`, which is "none" for the original."""
        raise NotImplementedError

    def system(self) -> list[str]:
        return ["--system", "kv.toml"]


class Planted(Bug):
    """One or more macros of store.c, joined by `+`."""

    def build(self, edit: str, project: Path, cache: Path) -> Build:
        level = {"narrowed": 1, "fixed": 0}.get(edit, 2)
        flags = [f"-D{name.upper().replace('-', '_')}={level}" for name in self.name.split("+")]
        flags += {"log line": ["-DLOGGING"], "-O2": ["-O2"], "interval": ["-DINTERVAL=25"]}.get(edit, [])
        shutil.copy(HERE / "kv.toml", project)
        subprocess.run(["cc", "-O1", "-g", "-pthread", *flags, "-o", project / "server", HERE / "store.c"], check=True)
        return Build()


class Raft(Bug):
    """A bug of the Raft server. Narrowed, it is there for only 100 ms of each half second."""

    MANIFEST = """nodes = 3
run = "exec ./server raft-server BUG {name} {names}"
client = "exec ./server raft-client {names}"
primary = { gained = "became leader", lost = "became follower" }
election = "became candidate"
offers = ["read", "write", "cas", "append"]
"""
    SOMETIMES = "self.bug.filter(|_| std::time::UNIX_EPOCH.elapsed().unwrap().as_millis() % 500 < 100)"
    PATCHES: ClassVar[dict[str, tuple[str, str]]] = {
        "log line": (r"(?=let compared = )", 'if length > self.committed { println!("has {length} entries"); }'),
        "interval": (r"ELECTION_TIMEOUT_MS: u64 = 300", "ELECTION_TIMEOUT_MS: u64 = 400"),
        "narrowed": (r"self\.bug(?= == | \{)", SOMETIMES),
    }

    def build(self, edit: str, project: Path, cache: Path) -> Build:
        program = cache / f"raft {'none' if edit == 'fixed' else edit}"
        if not program.exists():
            self.compile(edit, cache / "raft", program)
        (project / "server").unlink(missing_ok=True)
        shutil.copy(program, project / "server")
        (project / "kv.toml").write_text(self.MANIFEST.replace("BUG", "correct" if edit == "fixed" else self.name))
        return Build()

    def compile(self, edit: str, crate: Path, program: Path) -> None:
        source = CHECKOUT / "harness/support/buggy-raft"
        shutil.copytree(source / "src", crate / "src", dirs_exist_ok=True, copy_function=shutil.copyfile)
        if edit in self.PATCHES:
            patched = {file: re.subn(*self.PATCHES[edit], file.read_text()) for file in crate.glob("src/**/*.rs")}
            assert any(count for _, count in patched.values()), f"the patch for {edit} no longer applies"
            for file, (text, _) in patched.items():
                file.write_text(text)
        (crate / "src/main.rs").write_text("fn main() -> std::process::ExitCode { raft::entry().unwrap() }")
        dependencies = (source / "Cargo.toml").read_text().split("[dependencies]")[1]
        (crate / "Cargo.toml").write_text(
            f"[workspace]\n[package]\nname = 'raft'\nedition = '2024'\n[dependencies]{dependencies}"
            f"[profile.release]\nopt-level = 1\npackage.raft.opt-level = {2 if edit == '-O2' else 1}\n"
        )
        subprocess.run(["cargo", "build", "--quiet", "--release", "--target-dir", "target"], cwd=crate, check=True)
        shutil.copy(crate / "target/release/raft", program)


class Flaw(Bug):
    """A flaw of a built-in system. Its source is tribunal's own, so its only harmless edit lengthens the nodes' timeouts."""

    edits = ("interval", "fixed")

    def build(self, edit: str, project: Path, cache: Path) -> Build:
        if edit == "interval":
            file = project / "finding.toml"
            text, count = re.subn(r"(?<=timeouts-percent = )\d+", lambda it: str(int(it[0]) * 4 // 3), file.read_text())
            assert count == 1
            file.write_text(text)
        return Build(["--without-flaw"] if edit == "fixed" else [])

    def system(self) -> list[str]:
        return ["--system", self.name.split("-")[0].replace("px", "paxos"), "--flaw", self.name]


@dataclass
class Release(Bug):
    """A bug of a real system. The versions are environments of conda-forge in the directory that VERSIONS names."""

    manifest: str
    affected: str
    fixed: str
    edits = ("none", "fixed")

    def build(self, edit: str, project: Path, cache: Path) -> Build:
        programs = Path(os.environ["VERSIONS"], self.fixed if edit == "fixed" else self.affected, "bin")
        return Build(environment={"PATH": f"{programs.resolve(strict=True)}:{os.environ['PATH']}"})

    def system(self) -> list[str]:
        return ["--system", str(CHECKOUT / self.manifest)]


SYSTEMS = "harness/benches/search/systems"

ALL: list[Bug] = [
    Planted("slot-race", "--nemesis stall"),
    Planted("early-truncation", "--nemesis kill,power"),
    Planted("move-race", "--nemesis stall"),
    Planted("rewrite-in-place", "--nemesis kill,power"),
    Planted("late-fsync", "--nemesis kill,power"),
    # The file systems of Linux persist the rename before the truncation of the log.
    Planted("late-directory-sync", "--nemesis kill,power --file-system posix"),
    Planted("lossy-vacuum", "--nemesis action,kill"),
    Planted("checkpoint-race", "--nemesis kill,power"),
    Planted("late-write", "--nemesis kill,power"),
    Planted("lossy-recovery", "--nemesis kill,power"),
    Raft("read-without-quorum", "--nemesis partition --nodes 3"),
    Raft("vote-by-term", "--nemesis partition,pause,kill --nodes 3"),
    Raft("commit-unmatched", "--nemesis partition,pause,kill --nodes 3"),
    Flaw("vr-read-without-lease", ""),
    Flaw("px-accept-not-durable", ""),
    Flaw("vr-client-table-primary-only", ""),
    Flaw("pb-get-local-read", ""),
    Flaw("px-hole-skipped", ""),
    Release("redis-waitaof", "--nemesis power", "docs/how-to/redis-waitaof.toml", "redis-server-7.4.0", "redis-server-7.4.7"),
    Release("redis-10737", "--nemesis power", f"{SYSTEMS}/redis-aof.toml", "redis-server-7.0.0", "redis-server-7.4.7"),
]

# Nothing is tuned on the edits of these bugs.
SET_ASIDE = [*ALL[2::3], ALL[-1]]

# The base has the first bug of a pair, and the change adds the second.
PAIRS = [
    ("late-fsync", "lossy-vacuum"),
    ("slot-race", "move-race"),
    ("early-truncation", "late-fsync"),
    ("slot-race", "early-truncation"),
    ("late-directory-sync", "lossy-vacuum"),
    ("lossy-vacuum", "late-write"),
    ("late-fsync", "rewrite-in-place"),
    ("move-race", "lossy-recovery"),
    ("lossy-vacuum", "slot-race"),
    ("late-directory-sync", "move-race"),
]
