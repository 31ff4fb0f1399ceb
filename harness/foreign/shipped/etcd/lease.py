"""Locks of etcd with a lease: a lock ends 2 s after its client was last heard of. A thread keeps the lease alive, as the libraries of etcd do."""
import base64, json, sys, threading, time
from gateway import Gateway

TTL_S = 2
leases = {}                       # key -> lease of the lock that this client has

def encode(text): return base64.b64encode(text.encode()).decode()

def keep_alive():
    node = Gateway(sys.argv[1], timeout_s=5)
    while True:
        time.sleep(TTL_S / 4)
        for lease in list(leases.values()):
            try: node.call("lease/keepalive", ID=lease)
            except OSError: node.close()

def acquire(node, key, value):
    lease = node.call("lease/grant", TTL=TTL_S)["ID"]
    free = {"key": encode(key), "target": "MOD", "mod_revision": 0}
    put = {"request_put": {"key": encode(key), "value": encode(str(value)), "lease": lease}}
    said = node.call("kv/txn", compare=[free], success=[put])
    if not said.get("succeeded"): return {"fail": "precondition-failed"}
    leases[key] = lease
    return {"ok": int(said["header"]["revision"])}

def release(node, key, value):
    leases.pop(key, None)
    held = {"key": encode(key), "target": "MOD", "mod_revision": value["fence"]}
    said = node.call("kv/txn", compare=[held], success=[{"request_delete_range": {"key": encode(key)}}])
    return {"ok": None} if said.get("succeeded") else {"fail": "precondition-failed"}

threading.Thread(target=keep_alive, daemon=True).start()
node = Gateway(sys.argv[1], timeout_s=5)
for line in sys.stdin:
    question = json.loads(line)
    do = {"acquire": acquire, "release": release}.get(question["f"])
    try: answer = do(node, question["key"], question["value"]) if do else {"fail": "not-offered"}
    except ConnectionRefusedError: answer = {"fail": "connection-refused"}
    except OSError as error: answer = {"info": str(error) or type(error).__name__}
    if "info" in answer: node.close()
    print(json.dumps(answer | {"id": question["id"]}), flush=True)
