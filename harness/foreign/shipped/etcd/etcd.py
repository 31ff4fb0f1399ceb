"""etcd through its HTTP gateway: a register is a value; a list is a value that is replaced if no other client has changed it meanwhile."""
import base64, json, sys
from gateway import Gateway

node = Gateway(sys.argv[1], timeout_s=10)

def call(path, **body): return node.call(f"kv/{path}", **body)

def encode(value): return base64.b64encode(json.dumps(value).encode()).decode()

def load(key, alone=False):
    """The value of a key and the revision of its last write, or 0 if it was never written."""
    for found in call("range", key=key, serializable=alone).get("kvs", []):
        return json.loads(base64.b64decode(found["value"])), found["mod_revision"]
    return None, 0

def replace(key, revision, value):
    """Writes `value` if the key was last written at `revision`."""
    compare = {"key": key, "target": "MOD", "mod_revision": revision}
    return call("txn", compare=[compare], success=[{"request_put": {"key": key, "value": encode(value)}}]).get("succeeded", False)

def lock(f, key, value):
    """A lock is a key that exists. Its fence is the revision at which it was written."""
    held = {"key": key, "target": "MOD", "mod_revision": value["fence"] if f == "release" else 0}
    change = {"request_delete_range": {"key": key}} if f == "release" else {"request_put": {"key": key, "value": encode(value)}}
    said = call("txn", compare=[held], success=[change])
    return {"ok": int(said["header"]["revision"])} if said.get("succeeded") else {"fail": "precondition-failed"}

def do(f, key, value, object, alone=False, **_):
    key = encode(key)
    if f in ("acquire", "release"): return lock(f, key, value)
    if f in ("read", "get"): return {"ok": load(key, alone)[0]}
    if f in ("write", "put"): return {"ok": call("put", key=key, value=encode(value)) and None}
    while True:
        found, revision = load(key)
        if f == "cas":
            if found != value[0]: return {"fail": "precondition-failed", "saw": found}
            after = value[1]
        elif object == "text": after = (found or "") + value
        elif f in ("append", "add"): after = (found or []) + [value]
        elif f == "inc": after = (found or 0) + value
        elif f == "enqueue": after = (found or []) + [value]
        elif f == "dequeue":
            if not found: return {"ok": None}
            value, after = found[0], found[1:]
        else: return {"fail": "not-offered"}
        if replace(key, revision, after): return {"ok": value}

for line in sys.stdin:
    try: answer = do(**json.loads(line))
    except ConnectionRefusedError: answer = {"fail": "connection-refused"}
    except OSError as error: answer = {"info": str(error) or type(error).__name__}
    if "info" in answer: node.close()
    print(json.dumps(answer), flush=True)
