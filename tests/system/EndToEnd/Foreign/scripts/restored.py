"""Checks restored data: each node below /kept contains its own name, their number is in /expected, and new nodes can be created."""
from common import client, equal, verdict

c = client()
expected = int(c.get("/expected")[0])
names = c.get_children("/kept")
assert len(names) >= expected, "%d of %d nodes" % (len(names), expected)
for name in names:
    equal(c.get("/kept/" + name)[0].decode(), name)
c.create("/made-since", b"x", ephemeral=True)
equal(c.get("/made-since")[0], b"x")
c.stop()
verdict()
