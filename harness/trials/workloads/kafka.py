"""Draws the operations of kafka.toml (`kafka.py draw`), or judges them (`kafka.py judge`)."""

from __future__ import annotations

import json
import random
import re
import sys
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterator
from typing import Any

Json = dict[str, Any]
# A sentence about a broken rule, and the operations that show it.
Finding = tuple[str, list[Json]]

LOGS = [str(number) for number in range(8)]


def with_integers(answer: Any) -> Any:
    """The answer with 7 for "7" and "7.0", as some databases return numbers."""
    if isinstance(answer, list):
        return [with_integers(item) for item in answer]
    if isinstance(answer, dict):
        return {name: with_integers(field) for name, field in answer.items()}
    digits = re.fullmatch(r"(-?[0-9]+)(\.0*)?", answer) if isinstance(answer, str) else None
    return int(digits[1]) if digits else answer


def is_log(entries: Any) -> bool:
    """Whether this is a list of [offset, message]."""
    return isinstance(entries, list) and all(isinstance(each, list) and len(each) == 2 and isinstance(each[0], int) for each in entries)


def is_well_formed(f: str, answer: Any) -> bool:
    """Whether the answer has the type that its operation returns. Null is an empty map or list."""
    if f == "send":
        return isinstance(answer, int)
    if f == "commit_offsets" or answer is None:
        return True
    if not isinstance(answer, dict):
        return False
    return all(each is None or (is_log(each) if f == "poll" else isinstance(each, int)) for each in answer.values())


class Consumer:
    """A client that sends to three logs and polls them, from their committed offsets on."""

    def __init__(self, dice: random.Random) -> None:
        self.dice = dice
        self.offsets: dict[str, int] = {}

    def next(self, last: Json | None, message: int) -> Json:
        polled = self.learn(last["f"], last["value"], with_integers(last["ok"])) if last and "ok" in last else {}
        if polled:
            return {"f": "commit_offsets", "value": {"offsets": polled}}
        if not self.offsets or self.dice.random() < 0.02:
            return {"f": "list_committed_offsets", "value": {"keys": self.dice.sample(LOGS, 3)}}
        if self.dice.random() < 0.5:
            return {"f": "send", "value": {"key": self.dice.choice(list(self.offsets)), "msg": message}}
        return {"f": "poll", "value": {"offsets": self.offsets}}

    def learn(self, f: str, value: Json, answer: Json | None) -> dict[str, int]:
        """Moves on. Returns the last offset of each log that a poll has returned."""
        if not is_well_formed(f, answer):
            return {}
        if f == "list_committed_offsets":
            self.offsets = {log: max((answer or {}).get(log) or 0, 0) for log in value["keys"]}
        polled = {log: entries[-1][0] for log, entries in (answer or {}).items() if entries} if f == "poll" else {}
        self.offsets |= {log: offset + 1 for log, offset in polled.items()}
        return polled


def draw() -> None:
    consumers: dict[int, Consumer] = {}
    for message, line in enumerate(sys.stdin):
        question = json.loads(line)
        process = question["process"]
        if process not in consumers:
            consumers[process] = Consumer(random.Random(f"{question['seed']} {process}"))
        print(json.dumps(consumers[process].next(question["last"], message)), flush=True)


class Logs:
    """What all answers show about the logs."""

    def __init__(self, operations: list[Json]) -> None:
        self.operations = operations
        sends = [each for each in operations if each["f"] == "send" and each["type"] != "fail"]
        self.sent = {(each["value"]["key"], str(each["value"]["msg"])) for each in sends}
        self.has_unknown_send = {each["value"]["key"] for each in sends if each["type"] == "info"}
        self.entries: dict[tuple[str, int], tuple[str, Json]] = {}
        self.places: dict[str, tuple[int, Json]] = {}
        self.offsets: dict[str, list[int]] = defaultdict(list)

    def findings(self) -> Iterator[Finding]:
        for each in self.operations:
            if each["type"] == "ok" and not is_well_formed(each["f"], each["answer"]):
                yield f"{each['f']} returned {json.dumps(each['answer'])[:80]}, which has the wrong type", [each]
        for send in self.answered("send"):
            yield from self.note(send, send["value"]["key"], send["answer"], str(send["value"]["msg"]))
        for poll in self.answered("poll"):
            for log, entries in (poll["answer"] or {}).items():
                for offset, message in entries or []:
                    yield from self.note(poll, log, offset, str(message))
        for log, offset in sorted(self.entries):
            self.offsets[log].append(offset)
        for poll in self.answered("poll"):
            for log, start in poll["value"]["offsets"].items():
                yield from self.skipped(poll, log, start)
        yield from self.uncommitted()

    def gap(self) -> str | None:
        """What the answers lack to test the logs."""
        if not any(entries for poll in self.answered("poll") for entries in (poll["answer"] or {}).values()):
            return "a message that was sent and then polled"
        committed = any(any(commit["value"]["offsets"].values()) for commit in self.answered("commit_offsets"))
        listed = any(any((listing["answer"] or {}).values()) for listing in self.answered("list_committed_offsets"))
        return "a committed offset that was listed" if committed and not listed else None

    def answered(self, f: str) -> list[Json]:
        return [each for each in self.operations if each["f"] == f and each["type"] == "ok"]

    def note(self, operation: Json, log: str, offset: int, message: str) -> Iterator[Finding]:
        if (log, message) not in self.sent:
            yield f"log {log} has {message}, which nobody sent to it", [operation]
        known, earlier = self.entries.setdefault((log, offset), (message, operation))
        if known != message:
            yield f"offset {offset} of log {log} has {known} and {message}", [earlier, operation]
        place, earlier = self.places.setdefault(message, (offset, operation))
        if place != offset:
            yield f"{message} has the offsets {place} and {offset} of log {log}", [earlier, operation]

    def skipped(self, poll: Json, log: str, start: int) -> Iterator[Finding]:
        """A poll returns the messages from `start` on, without a gap. It may end early."""
        polled = [offset for offset, _ in (poll["answer"] or {}).get(log) or []]
        if polled != sorted(set(polled)) or polled and polled[0] < start:
            yield f"a poll of log {log} from {start} returns the offsets {polled[:10]}", [poll]
        # Only the last polls ask for all logs. By then a log with messages is not empty.
        least = 1 if len(poll["value"]["offsets"]) == len(LOGS) else 0
        first = bisect_left(self.offsets[log], start)
        for place, offset in enumerate(self.offsets[log][first : first + max(len(polled), least)]):
            if polled[place : place + 1] != [offset]:
                message, earlier = self.entries[log, offset]
                yield f"a poll of log {log} from {start} skips {message} at offset {offset}", [earlier, poll]

    def uncommitted(self) -> Iterator[Finding]:
        """A consumer that begins at the committed offset misses no message that nobody has committed."""
        commits = [each for each in self.operations if each["f"] == "commit_offsets" and each["type"] != "fail"]
        commits.reverse()
        committed: dict[str, int] = defaultdict(lambda: -1)
        for listing in sorted(self.answered("list_committed_offsets"), key=lambda each: each["returned_ns"]):
            while commits and commits[-1]["called_ns"] <= listing["returned_ns"]:
                for log, offset in commits.pop()["value"]["offsets"].items():
                    committed[log] = max(committed[log], offset)
            for log, listed in (listing["answer"] or {}).items():
                first = bisect_left(self.offsets[log], committed[log] + 1)
                if first < bisect_left(self.offsets[log], listed or 0):
                    yield f"log {log} is committed up to {listed}, but nobody committed {self.offsets[log][first]}", [listing]
                end = max([0, committed[log], *self.offsets[log][-1:]]) + 1
                if end < (listed or 0) and log not in self.has_unknown_send:
                    yield f"log {log} is committed up to {listed}, which is beyond its end", [listing]


def judge() -> None:
    operations = [each | {"answer": with_integers(each["answer"])} for each in map(json.loads, sys.stdin)]
    logs = Logs(operations)
    because, shown = next(logs.findings(), ("", []))
    if not shown and (gap := logs.gap()):
        print(json.dumps({"valid": "unknown", "because": f"not exercised: {gap}"}))
        return
    print(json.dumps({"valid": not shown, "because": because, "operations": [each["operation"] for each in shown]}))


if __name__ == "__main__":
    {"draw": draw, "judge": judge}[sys.argv[1]]()
