"""Registers itself and follows a setting. Usage: registry.py SERVERS NAME careful|forgetful|deaf

After a new session, a forgetful instance does not register again, and a deaf one does not watch again.
"""
import sys, threading
from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.security import make_digest_acl

servers, name, manner = sys.argv[1:]
client = KazooClient(servers, auth_data=[("digest", "app:secret")], default_acl=[make_digest_acl("app", "secret", all=True)])
changed = threading.Event()

def wake(_):
    changed.set()

def register():
    client.ensure_path("/members")
    # The znode may be that of an earlier session, so the watch stays on it.
    while not client.exists(f"/members/{name}", wake):
        transaction = client.transaction()
        transaction.check("/members", -1)
        transaction.create(f"/members/{name}", ephemeral=True)
        transaction.commit()

def follow():
    client.exists("/setting", wake)

client.add_listener(wake)
client.start()
steps = [register, follow]
while True:
    changed.clear()
    try:
        for step in steps:
            step()
        steps = {"careful": [register, follow], "forgetful": [follow], "deaf": [register]}[manner]
        changed.wait()
    except KazooException:
        changed.wait(0.2)
