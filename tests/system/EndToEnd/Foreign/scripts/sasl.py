"""SASL: what entries of the scheme sasl permit, a new connection of the same client, and a wrong password.

Run with `python sasl.py HOST:PORT MECHANISM IDENTITY`. With the identity "nobody" the server must refuse the client.
"""
import threading

from common import *
from kazoo.exceptions import AuthFailedError, NoAuthError
from kazoo.protocol.states import KeeperState
from kazoo.security import CREATOR_ALL_ACL, Id, make_acl

mechanism, identity = sys.argv[2:4]
options = {"mechanism": mechanism}
if mechanism == "DIGEST-MD5":
    options.update(username="bob", password="bob's secret")


def is_refused(options):
    refused = KazooClient(hosts=HOSTS, sasl_options=options)
    states = []
    refused.add_listener(lambda state: states.append(refused.client_state))
    refused.start_async()
    until(lambda: KeeperState.AUTH_FAILED in states or refused.client_state == KeeperState.AUTH_FAILED, "the client is refused")
    refused.stop()
    refused.close()


if identity == "nobody":
    is_refused(options)
    verdict()
    sys.exit()

bob = client(sasl_options=dict(options))
nobody = client()
root = fresh(nobody)
bob.create(root + "/bob", b"1", acl=[make_acl("sasl", identity, all=True)])
bob.create(root + "/own", b"2", acl=CREATOR_ALL_ACL)
equal(bob.get_acls(root + "/own")[0][0].id, Id("sasl", identity))
nobody.create(root + "/al", acl=[make_acl("sasl", "al", all=True)])
raises(NoAuthError, nobody.get, root + "/bob")
raises(NoAuthError, nobody.get, root + "/own")
raises(NoAuthError, bob.get, root + "/al")

lost = threading.Event()
bob.add_listener(lambda state: lost.set())
break_connection(bob)
wait(lost, "the end of the connection")
equal(bob.retry(bob.get, root + "/bob")[0], b"1")
equal(bob.retry(bob.get, root + "/own")[0], b"2")

if mechanism == "DIGEST-MD5":
    is_refused(dict(options, password="wrong"))
for name in ("/bob", "/own", "/al", ""):
    nobody.delete(root + name)
bob.stop()
nobody.stop()
verdict()
