import os, threading
from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.handlers.threading import KazooTimeoutError

def lead(in_doubt):
    while not in_doubt.is_set():
        print("billing a customer")
        in_doubt.wait(0.3)

def take_part(client):
    in_doubt = threading.Event()
    client.start()
    client.add_listener(lambda state: in_doubt.set())
    client.Election("/billing").run(lead, in_doubt)

while True:
    client = KazooClient(os.environ["QUORATE_SERVER"])
    try:
        take_part(client)
    except (KazooException, KazooTimeoutError) as error:
        print("starting over:", repr(error))
    client.stop()
    client.close()
