"""Passes operations on to faulty.py, and renews its locks in a thread of its own. Usage: faulty_client.py HOST HABIT

  plain    it says nothing else
  chatty   after a while it sometimes prints a line that is no answer
"""
import http.client, json, random, sys, threading, time

host, habit = sys.argv[1:]
mine = {}

def ask(**question):
    node = http.client.HTTPConnection(host, 8000, timeout=5)
    node.request("POST", "/", json.dumps(question))
    answer = json.loads(node.getresponse().read())
    node.close()
    return answer

def renew():
    while True:
        time.sleep(0.1)
        for key, fence in list(mine.items()): ask(f="renew", key=key, value={"fence": fence})

threading.Thread(target=renew, daemon=True).start()
for line in sys.stdin:
    question = json.loads(line)
    f, key, value = question["f"], question["key"], question["value"]
    if f == "release": mine.pop(key, None)
    answer = ask(f=f, key=key, value=value)
    if f == "acquire" and "ok" in answer: mine[key] = answer["ok"]
    if habit == "chatty" and 20 < question["id"] and random.random() < 0.2: print("reconnecting", flush=True)
    print(json.dumps(answer), flush=True)
