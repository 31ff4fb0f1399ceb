"""Builds the test binaries of the workspace, for the scripts that run them without cargo."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent


@dataclass(frozen=True)
class Binary:
    name: str
    # The directory of its crate, in which cargo would run it.
    directory: Path
    executable: Path

    def __str__(self) -> str:
        return f"{self.directory.relative_to(ROOT)}/{self.name}"


def build(names: list[str]) -> list[Binary]:
    """Builds the test binaries with these names, or all. `real` comes first, because it takes longest."""
    selection = [f"--test={name}" for name in names] or ["--tests"]
    command = [os.environ.get("CARGO", "cargo"), "test", "--locked", "--no-run", "--message-format=json-render-diagnostics", *selection]
    built = subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, text=True, check=False)
    if built.returncode != 0:
        sys.exit("The tests could not be built.")
    messages = (json.loads(line) for line in built.stdout.splitlines())
    binaries = [
        Binary(message["target"]["name"], Path(message["manifest_path"]).parent, Path(message["executable"]))
        for message in messages
        if message.get("executable") and message["profile"]["test"]
    ]
    if not binaries:
        sys.exit("There is no test binary.")
    return sorted(binaries, key=lambda binary: (binary.name != "real", str(binary)))
