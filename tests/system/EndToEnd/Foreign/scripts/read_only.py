"""
The majority is lost and comes back. A client that accepts a read-only server reads from the remaining member, cannot write there, and
writes again when there is a leader. Another argument names a folder. The script creates the file "ready" there when the other members may
be killed, and "read" when they may start again.
"""
from common import *
from kazoo.exceptions import NotReadOnlyCallError
from kazoo.protocol.states import KeeperState

c = client(timeout=10.0, read_only=True)
root = fresh(c)
c.create(root + "/before", b"1")
open(sys.argv[2] + "/ready", "w").close()
until(lambda: c.client_state == KeeperState.CONNECTED_RO, "it is served by a read-only member", patience=180)
equal(c.get(root + "/before")[0], b"1")
raises(NotReadOnlyCallError, c.create, root + "/meanwhile")
open(sys.argv[2] + "/read", "w").close()
until(lambda: c.client_state == KeeperState.CONNECTED, "it is served by a member that has a leader", patience=180)
c.create(root + "/after")
equal(sorted(c.get_children(root)), ["after", "before"])
c.stop()
verdict()
