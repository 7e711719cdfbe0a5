"""Warms up, registers itself and follows a setting. Usage: service.py SECONDS careful|trusting|once

A trusting instance takes the znode of its old session for its own. With "once", it does not set its watch again.
"""
import os, sys, threading, time
from kazoo.client import KazooClient

warm_up, manner = float(sys.argv[1]), sys.argv[2]
client = KazooClient(os.environ["QUORATE_SERVER"])
client.start()
client.add_listener(lambda state: os._exit(1))
time.sleep(warm_up)

while manner != "trusting" and client.exists("/service"):
    time.sleep(0.2)
if not client.exists("/service"):
    client.create("/service", ephemeral=True)

def changed(_):
    client.get("/setting", None if manner == "once" else changed)

client.ensure_path("/setting")
client.get("/setting", changed)
print("started")
threading.Event().wait()
