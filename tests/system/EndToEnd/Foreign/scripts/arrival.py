"""Measures how long kazoo takes to reach a server that serves it. It tries the servers in order until a write is acknowledged.

Run as `python arrival.py SESSION_MILLISECONDS HOST:PORT,HOST:PORT,...`.
"""
import sys
import time

from kazoo.client import KazooClient

began = time.monotonic()
client = KazooClient(hosts=sys.argv[2], timeout=int(sys.argv[1]) / 1000.0, randomize_hosts=False)
client.start(timeout=600)
client.create("/arrival-", ephemeral=True, sequence=True)
print("served after %d ms\nVERDICT ok" % ((time.monotonic() - began) * 1000), flush=True)
