import os, time
from kazoo.client import KazooClient

def lead():
    while True:
        print("billing a customer")
        time.sleep(0.3)

client = KazooClient(os.environ["QUORATE_SERVER"])
client.start()
client.Election("/billing").run(lead)
