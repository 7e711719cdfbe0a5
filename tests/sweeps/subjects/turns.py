"""Takes a lock in turns. Usage: turns.py PAUSE careful|heedless|forgetful|frail

A heedless instance also works without the lock. After an error, a forgetful one queues again, and a frail one never does.
"""
import os, sys, threading, time
from kazoo.client import KazooClient
from kazoo.exceptions import KazooException

pause, manner = float(sys.argv[1]), sys.argv[2]
client = KazooClient(os.environ["QUORATE_SERVER"])
client.start()
if manner in ("careful", "heedless"):
    client.add_listener(lambda state: os._exit(1))

def take_turn():
    client.ensure_path("/lock")
    mine = client.create("/lock/n-", ephemeral=True, sequence=True)
    is_first = mine.endswith(min(client.get_children("/lock")))
    if is_first or manner == "heedless":
        print("billing a customer")
        time.sleep(0.2)
    if manner == "heedless":
        print("billing a customer")   # a second act reveals the overlap even if both instances run in step
    client.delete(mine)

while True:
    try:
        take_turn()
    except KazooException as error:
        print(repr(error))
        if manner == "frail":
            threading.Event().wait()
    time.sleep(pause)
