"""Quorate's servers are replaced by ZooKeeper's while this client writes: it gets a new session, and sequence numbers continue."""
from common import *
from kazoo.client import KazooState
from kazoo.exceptions import KazooException

c = client(timeout=10.0)
states = []
c.add_listener(states.append)
root = fresh(c)
session = c.client_id
equal(c.create(root + "/s-", sequence=True), root + "/s-0000000000")
c.create(root + "/e", ephemeral=True)
c.create(root + "/ready")
while KazooState.LOST not in states:  # so this client has seen later zxids than those of the export
    try:
        c.set(root, b"x")
    except KazooException:
        time.sleep(0.02)
until(lambda: states[-1] == KazooState.CONNECTED, "it is connected again")
assert c.client_id != session
equal(c.create(root + "/s-", sequence=True), root + "/s-0000000003")
assert not c.exists(root + "/e"), "the session has expired, but its ephemeral exists"
c.stop()
verdict()
