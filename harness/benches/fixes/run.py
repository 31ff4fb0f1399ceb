#!/usr/bin/env python3
"""Measures whether tribunal tells a fix from another edit, and one bug from another. Prints a row of Markdown for each case."""

import argparse
import json
import os
import subprocess
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from bugs import ALL, PAIRS, SET_ASIDE, Bug, Build, Planted

SEARCHES = 10


@dataclass
class Project:
    """A directory with one system and its store."""

    path: Path
    arguments: argparse.Namespace

    def build(self, bug: Bug, edit: str = "none") -> Build:
        self.path.mkdir(exist_ok=True)
        return bug.build(edit, self.path, self.arguments.cache)

    def tribunal(self, build: Build, *words: str) -> str:
        command = [self.arguments.program, *words, *build.options]
        ended = subprocess.run(command, cwd=self.path, env=os.environ | build.environment, capture_output=True, text=True, check=False)
        if ended.returncode > 2:
            raise RuntimeError(ended.stdout + ended.stderr)
        return ended.stdout

    def search(self, bug: Bug, seed: int, *options: str) -> list[Any]:
        """The findings of a search."""
        budget = ["--budget", self.arguments.budget, "--seed", str(self.arguments.seed + seed)]
        self.tribunal(self.build(bug), "search", *bug.system(), *bug.hints.split(), *budget, *options)
        failures = json.loads((self.path / "store/campaigns/latest/summary.json").read_text())["failures"]
        return [failure for failure in failures if "finding" in failure]


def edits(bug: Bug, project: Project) -> list[str]:
    findings = project.search(bug, 0, "--fail-fast")
    if not findings:
        return ["not found"]
    name = findings[0]["finding"]["name"]
    kept = project.tribunal(project.build(bug), "keep", name, "--output", "finding.toml", "--budget", project.arguments.budget)
    row = [line[12:] for line in kept.splitlines() if line.startswith(("  needs", "  fails in"))]
    for edit in bug.edits:
        build = project.build(bug, edit)
        began = time.monotonic()
        budget = "2m" if edit in ("narrowed", "fixed") else "1m"
        # With another store, the file is all that the retest has.
        printed = project.tribunal(build, "retest", "finding.toml", "--json", "--budget", budget, "--store", "retests")
        row.append(f"{edit}: {json.loads(printed)[0]['verdict']}, {time.monotonic() - began:.0f} s")
    return row


def pair(bug: Bug, project: Project) -> list[str]:
    project.build(bug)
    Project(project.path / "base", project.arguments).build(Planted(bug.name.split("+")[0], ""))
    findings = project.search(bug, 0, "--base", "base/kv.toml")
    return [f"{it['status']}: {(it['shrunk'] or {}).get('needs', 'not shrunk')}" for it in findings]


def with_both(first: str, second: str) -> Bug:
    hints = [bug.hints.split() for bug in ALL if bug.name in (first, second)]
    nemeses = {nemesis for words in hints for nemesis in words[1].split(",")}
    others = [word for words in hints for word in words[2:]]
    return Planted(f"{first}+{second}", " ".join(["--nemesis", ",".join(sorted(nemeses)), *others]))


def names(bug: Bug, project: Project) -> list[str]:
    found = [sorted(it["finding"]["name"] for it in project.search(bug, 1000 * seed)) for seed in range(SEARCHES)]
    return [f"{found.count(found[0][:1])} of {SEARCHES} searches report only {found[0][:1]}", f"the last one {found[-1]}"]


def main() -> None:
    measurements = {"edits": edits, "pairs": pair, "names": names}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=os.path.abspath, help="an optimised tribunal")
    parser.add_argument("measurement", choices=measurements)
    parser.add_argument("bugs", nargs="*", help="only these bugs, or pairs as first+second")
    parser.add_argument("--budget", default="1m", help="of each search")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--cache", type=Path, default="target/fixes", help="directory for builds and projects")
    arguments = parser.parse_args()
    arguments.cache = arguments.cache.resolve()
    arguments.cache.mkdir(parents=True, exist_ok=True)
    pairs = [with_both(*both) for both in PAIRS]
    for bug in pairs if arguments.measurement == "pairs" else ALL:
        if bug.name in arguments.bugs or not arguments.bugs:
            project = Project(Path(tempfile.mkdtemp(prefix=f"{bug.name}.", dir=arguments.cache)), arguments)
            row = measurements[arguments.measurement](bug, project)
            print("|", " | ".join([f"`{bug.name}`" + " (set aside)" * (bug in SET_ASIDE), *row]), "|", flush=True)


if __name__ == "__main__":
    main()
