"""A pytest plugin that removes a race from kazoo's SASL tests.

One thread of kazoo wakes start(), and then authenticates. If the server refuses the password before start() runs again, start()
reports a timeout in place of AuthFailedError. So that thread waits until start() has queued its request for the chroot.
"""
import time

from kazoo.protocol.connection import ConnectionHandler

authenticate = ConnectionHandler._authenticate_with_sasl


def after_start(connection, *arguments):
    deadline = time.monotonic() + 5   # after a reconnect, no start() is running
    while not connection.client._queue and time.monotonic() < deadline:
        time.sleep(0.01)
    authenticate(connection, *arguments)


ConnectionHandler._authenticate_with_sasl = after_start
