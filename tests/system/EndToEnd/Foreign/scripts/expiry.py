"""The end of sessions: they expire after the client's process has ended, never too early, and end at once if another client closes them."""
import threading

from common import *
from kazoo.client import KazooState

TIMEOUT = 3.0
observer = client()
root = fresh(observer)

# A process is killed. Its ephemeral node must exist for at least the session timeout after its last sign of life.
made, watched, touching = os.pipe(), os.pipe(), os.pipe()
child = os.fork()
if child == 0:
    doomed = client(timeout=TIMEOUT)
    # With so short a timeout, kazoo drops its connection during a slow flush.
    doomed.retry(lambda: doomed.exists(root + "/doomed") or doomed.create(root + "/doomed", ephemeral=True))
    os.write(made[1], b"%d" % doomed.client_id[0])
    os.read(watched[0], 1)
    before = time.monotonic()
    doomed.retry(doomed.exists, root)
    os.write(touching[1], b"%r" % before)
    os.kill(os.getpid(), signal.SIGKILL)
for theirs in (made[1], watched[0], touching[1]):
    os.close(theirs)
owner = int(os.read(made[0], 64))
gone = observer.handler.event_object()
stat = observer.exists(root + "/doomed", watch=lambda event: gone.set())
equal(stat.ephemeralOwner, owner)
os.write(watched[1], b"x")
touched = float(os.read(touching[0], 64))
os.waitpid(child, 0)
wait(gone, "the end of the dead process's session")
lived = time.monotonic() - touched
assert lived > TIMEOUT * 0.99, "the session ended %.2f s after it was touched, its timeout is %s" % (lived, TIMEOUT)
equal(observer.exists(root + "/doomed"), None)

# A client that pings keeps its session.
c = client(timeout=TIMEOUT * 3)
states = []
c.add_listener(states.append)
c.create(root + "/kept", ephemeral=True)
first = c.client_id
time.sleep(TIMEOUT * 4)
assert observer.exists(root + "/kept")
equal(states, [])

# Another client takes over the session and closes it. The owner learns that it is lost and gets a new one. It must not reconnect
# before that, because the other client would then lose its connection before it closes the session.
may_connect = threading.Event()
connect = c.handler.create_connection
c.handler.create_connection = lambda *args, **named: may_connect.wait(PATIENCE) and connect(*args, **named)
thief = client(client_id=first)
equal(thief.client_id[0], first[0])
until(lambda: KazooState.SUSPENDED in states, "the owner has lost its connection")
thief.stop()
may_connect.set()
until(lambda: KazooState.LOST in states, "the session is known to be lost")
until(lambda: states[-1] == KazooState.CONNECTED, "there is a new session")
assert c.client_id[0] != first[0]
equal(observer.exists(root + "/kept"), None)

# A wrong password does not resume a session, but the attempt may interrupt the owner's connection.
mine = c.client_id
wrong = client(client_id=(mine[0], b"\x01" * 16))
until(lambda: wrong.client_id is not None and wrong.client_id[0] != mine[0], "there is another session")
until(lambda: c.client_id == mine, "the owner has its session")
for x in (wrong, c, observer):
    x.stop()
verdict()
