"""The common part of all kazoo scripts: arguments, a client, and the verdict line.

A script runs with `python SCRIPT HOST:PORT` against a server with a tickTime of 500 ms, works below its own node, and ends
with the line "VERDICT ok". Any error is an exception, and then this line is missing. With the variable TLS_FOLDER its clients use TLS,
with the certificates in that folder. SESSION_TIMEOUT_MS sets their default session timeout. CLOSED_CLUSTER says that every client has
an identity.
"""
import os
import signal
import socket
import sys
import time

from kazoo.client import KazooClient
from kazoo.retry import KazooRetry

HOSTS = sys.argv[1]
ROOT = "/kazoo-" + os.path.basename(sys.argv[0])[:-3]
PATIENCE = 60.0
SESSION_TIMEOUT = int(os.environ.get("SESSION_TIMEOUT_MS", 40000)) / 1000
CLOSED_CLUSTER = "CLOSED_CLUSTER" in os.environ

signal.alarm(400)  # a script that hangs dies by itself


def client(timeout=SESSION_TIMEOUT, certificate="alice", patience=PATIENCE, hosts=HOSTS, **options):
    """Returns a connected client. It leaves a server after a quarter of its timeout without a reply, so most tests use a long timeout."""
    folder = os.environ.get("TLS_FOLDER")
    if folder:
        options.update(use_ssl=True, ca=folder + "/authority.pem")
        if certificate:
            options.update(certfile="%s/%s.crt" % (folder, certificate), keyfile="%s/%s.key" % (folder, certificate))
    c = KazooClient(hosts=hosts, timeout=timeout, connection_retry=KazooRetry(max_tries=-1, delay=0.05, max_delay=0.2), **options)
    c.start(timeout=patience)
    return c


def fresh(c):
    """Creates an empty node for this script."""
    c.delete(ROOT, recursive=True) if c.exists(ROOT) else None
    c.create(ROOT)
    return ROOT


def equal(got, want):
    assert got == want, "got %r, want %r" % (got, want)


def raises(error, call, *args, **named):
    try:
        result = call(*args, **named)
    except error:
        return
    raise AssertionError("%s(%r) gave %r, not %s" % (call.__name__, args, result, error.__name__))


def wait(event, what):
    assert event.wait(PATIENCE), "timed out waiting for " + what


def until(condition, what, patience=PATIENCE):
    end = time.time() + patience
    while not condition():
        assert time.time() < end, "timed out waiting until " + what
        time.sleep(0.02)


def break_connection(c):
    """Closes the TCP connection of a client without notifying it."""
    # The shutdown of a TLS socket also switches off decryption, so the client would parse a pending record as a frame.
    socket.socket.shutdown(c._connection._socket, socket.SHUT_RDWR)


def verdict():
    print("VERDICT ok", flush=True)
