"""`suites.py python MODULE [TEST..]` and `suites.py go PROGRAM [TEST..]` run tests, and print `START name` and `PASS name`."""

import importlib
import subprocess
import sys
import unittest
from collections.abc import Iterator


def cases(suite: unittest.TestSuite) -> Iterator[unittest.TestCase]:
    for test in suite:
        if isinstance(test, unittest.TestSuite):
            yield from cases(test)
        else:
            yield test


def report(word: str, name: str) -> None:
    print(f"\n{word} {name}", file=sys.__stdout__, flush=True)


def run_python(module: str, wanted: list[str]) -> None:
    # Without resources, the tests that need the Internet or much time are skipped.
    vars(importlib.import_module("test.support"))["use_resources"] = []
    for case in cases(unittest.defaultTestLoader.loadTestsFromName(f"test.{module}")):
        name = case.id().removeprefix(f"test.{module}.")
        # A network namespace does not confine vsock.
        if "VSOCK" in name or (wanted and name not in wanted):
            continue
        report("START", name)
        result = unittest.TestResult()
        unittest.TestSuite([case]).run(result)
        for _, trace in result.errors + result.failures + result.skipped:
            print(trace, flush=True)
        if result.wasSuccessful() and not result.skipped:
            report("PASS", name)


def run_go(program: str, wanted: list[str]) -> None:
    listed = subprocess.run([program, "-test.list=^Test"], capture_output=True, text=True, check=True).stdout
    for name in wanted or listed.split():
        report("START", name)
        command = [program, "-test.v", "-test.short", "-test.timeout=60s", f"-test.run=^{name}$"]
        result = subprocess.run(command, capture_output=True, text=True, errors="replace", check=False)
        if result.returncode != 0:
            print(result.stdout[-2000:], result.stderr[:2000], flush=True)
        elif f"--- PASS: {name} " in result.stdout:
            report("PASS", name)


if __name__ == "__main__":
    {"python": run_python, "go": run_go}[sys.argv[1]](sys.argv[2], sys.argv[3:])
