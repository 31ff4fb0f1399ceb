"""Redis: asks the Sentinel of its node for the master, and sends operations to the master.

With --no-sentinel it uses the server of its node. A Kafka-style log is a stream, which needs Redis 7.
"""
import json, socket, sys

class Redis:
    def __init__(self, host, port):
        connection = socket.socket()
        connection.settimeout(5)
        connection.connect((host, port))
        self.file = connection.makefile("rwb")

    def __call__(self, *words):
        words = [str(word).encode() for word in words]
        self.file.write(b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words))
        self.file.flush()
        return self.reply()

    def reply(self):
        line = self.file.readline()
        kind, rest = line[:1], line[1:-2].decode()
        if kind == b"": raise ConnectionError("connection closed")
        if kind == b"-": raise OSError(rest)
        if kind == b"+": return rest
        if kind == b":": return int(rest)
        if rest == "-1": return None
        if kind == b"$": return self.file.read(int(rest) + 2)[:-2].decode()
        return [self.reply() for _ in range(int(rest))]

CAS = "local found = redis.call('get', KEYS[1]) if found == ARGV[1] then redis.call('set', KEYS[1], ARGV[2]) return 1 end return 0"
RELEASE = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0"
READ = {"register": ["get"], "list": ["lrange", 0, -1], "set": ["smembers"], "counter": ["get"], "text": ["get"]}
CHANGE = {"write": "set", "put": "set", "append": "rpush", "add": "sadd", "inc": "incrby", "enqueue": "rpush"}
open_connections = {}
asked = None                      # the host that has answered
positions = {}                    # the next offset in each log of this consumer
POLL_MAX = 50                     # messages of each log

def redis(*address):
    if address not in open_connections: open_connections[address] = Redis(*address)
    return open_connections[address]

def read_logs(master, starts):
    """The entry with the id 0-7 has the offset 7. XREAD returns the entries after an id."""
    ids = [f"0-{max(start - 1, 0)}" for start in starts.values()]
    streams = master("xread", "count", POLL_MAX, "streams", *starts, *ids) if starts else None
    return {log: [[int(id[2:]), int(fields[1])] for id, fields in entries] for log, entries in streams or []}

def transaction(master, accesses):
    """The polls come first, because a transaction must not see its own messages. The sends are atomic."""
    moved, results = dict(positions), []
    for access in accesses:
        polled = read_logs(master, moved) if access[0] == "poll" else {}
        moved.update({log: entries[-1][0] + 1 for log, entries in polled.items()})
        results.append(["poll", polled] if access[0] == "poll" else list(access))
    if sends := [result for result in results if result[0] == "send"]:
        master("multi")
        for _, log, message in sends: master("xadd", log, "0-*", "message", message)
        for send, id in zip(sends, master("exec")): send[2] = [int(id[2:]), send[2]]
    positions.update(moved)
    return results

def on_logs(master, f, value):
    """The workloads kafka, kafka-assign and kafka-txn."""
    global positions
    if f in ("send", "poll", "txn") and isinstance(value, list): return {"ok": transaction(master, value)}
    if f == "assign":
        master("ping")
        positions = {log: 0 if value["seek-to-beginning"] else positions.get(log, 0) for log in value["keys"]}
        return {"ok": None}
    if f == "send" and "msg" in value: return {"ok": int(master("xadd", value["key"], "0-*", "message", value["msg"])[2:])}
    if f == "poll" and "offsets" in value: return {"ok": read_logs(master, value["offsets"])}
    if f == "commit_offsets": return {"ok": master("hset", "committed", *(word for pair in value["offsets"].items() for word in pair))}
    if f == "list_committed_offsets": return {"ok": dict(zip(value["keys"], master("hmget", "committed", *value["keys"])))}
    return {"fail": "not-offered"}

def do(f, key, value, object, alone=False, **_):
    global asked
    alone = alone or "--no-sentinel" in sys.argv
    host, port = (sys.argv[1], 6379) if alone else redis(sys.argv[1], 26379)("sentinel", "get-master-addr-by-name", "main")
    master, asked = redis(host, int(port)), host
    if object == "own": return on_logs(master, f, value)
    if f in ("read", "get"):
        command, *arguments = READ[object]
        return {"ok": master(command, key, *arguments)}
    if f == "cas": return {"ok": None} if master("eval", CAS, 1, key, *value) else {"fail": "precondition-failed"}
    if f in ("acquire", "release"):
        done = master("set", key, value, "nx") if f == "acquire" else master("eval", RELEASE, 1, key, value["client"])
        return {"ok": None} if done else {"fail": "precondition-failed"}
    if f == "dequeue": return {"ok": master("lpop", key)}
    return {"ok": master("append" if object == "text" and f == "append" else CHANGE[f], key, value)}

for line in sys.stdin:
    try: answer = do(**json.loads(line))
    except ConnectionRefusedError: answer = {"fail": "connection-refused"}
    except OSError as error: answer = {"info": str(error) or type(error).__name__}
    if "ok" not in answer: open_connections.clear()
    print(json.dumps(answer | {"node": asked}), flush=True)
