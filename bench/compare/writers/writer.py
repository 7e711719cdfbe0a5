"""A writer of bench/compare/roundtrips with kazoo: writer.py SERVERS PATH TIMEOUT_MS"""
import itertools
import logging
import sys
import time

from kazoo.client import KazooClient
from kazoo.exceptions import ConnectionLoss

logging.disable()
servers, path, timeout = sys.argv[1:]
client = KazooClient(servers, timeout=int(timeout) / 1000, connection_retry={'max_tries': -1, 'max_delay': 1})
client.start(120)
client.create(f'{path}/session', ephemeral=True)
for number in itertools.count():
    try:
        client.create(f'{path}/{number}')
        print(number, flush=True)
    except ConnectionLoss:
        pass
    time.sleep(0.002)
