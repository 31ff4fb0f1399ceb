"""ZooKeeper through kazoo: a register is a file; a list is a file that is replaced if no other client has changed it meanwhile."""
import json, logging, sys
from kazoo.client import KazooClient
from kazoo.exceptions import BadVersionError, KazooException, NodeExistsError, NoNodeError
from kazoo.handlers.threading import KazooTimeoutError

logging.disable()
zk = None

def connect():
    global zk
    zk = KazooClient(sys.argv[1], timeout=4, command_retry={"max_tries": 0}, connection_retry={"max_tries": -1, "max_delay": 2})
    zk.start(timeout=2)

def load(path, alone=False):
    """The value and the version of a file; the version is -1 if the file does not exist."""
    # A server answers reads from its own copy. After a write, that copy has everything written before.
    if not alone: zk.set("/", b"")
    try: data, stat = zk.get(path)
    except NoNodeError: return None, -1
    return json.loads(data or "null"), stat.version

def replace(path, version, value):
    """Writes `value` if the file still has this version."""
    try: zk.set(path, json.dumps(value).encode(), version) if version >= 0 else zk.create(path, json.dumps(value).encode())
    except (BadVersionError, NodeExistsError): return False
    return True

def do(f, key, value, object, alone=False, **_):
    path = "/" + key
    if f in ("read", "get"): return {"ok": load(path, alone)[0]}
    if f in ("write", "put"):
        try: return {"ok": zk.set(path, json.dumps(value).encode()) and value}
        except NoNodeError: zk.ensure_path(path); return do(f, key, value, object)
    while True:
        found, version = load(path)
        if f == "cas":
            if found != value[0]: return {"fail": "precondition-failed", "saw": found}
            after = value[1]
        elif object == "text": after = (found or "") + value
        elif f in ("append", "add", "enqueue"): after = (found or []) + [value]
        elif f == "inc": after = (found or 0) + value
        elif f == "dequeue":
            if not found: return {"ok": None}
            value, after = found[0], found[1:]
        else: return {"fail": "not-offered"}
        if replace(path, version, after): return {"ok": value}

def administer(command: str, server: str = "") -> None:
    """Performs `add SERVER`, `remove NUMBER` or `list`."""
    connect()
    if command != "list": zk.reconfig(joining=server if command == "add" else None, leaving=server if command == "remove" else None, new_members=None)
    else: zk.set("/", b"")
    if command == "list": print(zk.get("/zookeeper/config")[0].decode())

if sys.argv[2:]: sys.exit(administer(*sys.argv[2:]))

for line in sys.stdin:
    try:
        if zk is None: connect()
        answer = do(**json.loads(line))
    except KazooTimeoutError: answer = {"fail": "connection-refused"}
    except KazooException as error: answer = {"info": type(error).__name__}
    if "ok" not in answer and "saw" not in answer and zk:
        zk.stop(); zk = None
    print(json.dumps(answer), flush=True)
