"""Judges the logs of log.toml: a message keeps its offset, no offset has two messages, and nothing acknowledged is skipped."""
import json
import re
import sys
from typing import Any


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


def judge(operations, sent_to):
    """A broken rule and the operations that show it, or nothing."""
    first = {}  # The operation that showed which message has an offset of a log.
    places = {}  # The operation that showed which offset a message has.
    for operation in operations:
        answer, value = operation["answer"], operation["value"]
        entries = answer if operation["f"] == "poll" else [[answer, value["message"]]]
        if not is_log(entries):
            return f"{operation['f']} returned {json.dumps(answer)[:80]}, which has the wrong type", [operation]
        offsets = [offset for offset, _ in entries]
        if any(offset < value.get("from", offset) for offset in offsets):
            return f"a poll of {value['log']} from {value['from']} returns the offsets {offsets[:10]}", [operation]
        if offsets != sorted(set(offsets)):
            return f"the offsets {offsets} are not in order", [operation]
        for offset, message in entries:
            if (value["log"], str(message)) not in sent_to:
                return f"{value['log']} has {message}, which nobody sent to it", [operation]
            earlier, known = first.setdefault((value["log"], offset), (operation, message))
            if known != message:
                return f"offset {offset} of {value['log']} has {known} and {message}", [earlier, operation]
            earlier, known = places.setdefault(str(message), (operation, offset))
            if known != offset:
                return f"{message} has the offsets {known} and {offset}", [earlier, operation]
    sends = [operation for operation in operations if operation["f"] == "send"]
    end_ns = max((sent["returned_ns"] for sent in sends), default=0)
    for poll in (operation for operation in operations if operation["f"] == "poll"):
        log, start, polled = poll["value"]["log"], poll["value"]["from"], {offset for offset, _ in poll["answer"]}
        # A poll may end early, but at the end of the run a log with messages is not empty.
        end = max(polled, default=float("inf") if start == 0 and end_ns < poll["called_ns"] else start)
        for sent in sends:
            if start <= sent["answer"] < end and sent["answer"] not in polled:
                if sent["value"]["log"] == log and sent["returned_ns"] < poll["called_ns"]:
                    return f"a poll of {log} skips {sent['value']['message']} at offset {sent['answer']}", [sent, poll]
    return None


operations = [json.loads(line) for line in sys.stdin]
for each in operations:
    each["answer"] = with_integers(each["answer"] or [] if each["f"] == "poll" else each["answer"])
sent = [each["value"] for each in operations if each["f"] == "send" and each["type"] != "fail"]
answered = [operation for operation in operations if operation["type"] == "ok"]
broken = judge(answered, {(value["log"], str(value["message"])) for value in sent})
if broken:
    because, shown = broken
    print(json.dumps({"valid": False, "because": because, "operations": [each["operation"] for each in shown]}))
elif not any(each["f"] == "poll" and each["answer"] for each in answered):
    print(json.dumps({"valid": "unknown", "because": "not exercised: a message that was sent and then polled"}))
else:
    print(json.dumps({"valid": True}))
