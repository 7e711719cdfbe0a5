"""recipe_latency.py PORT: measures with kazoo what RecipeLatency.cs measures with the .NET client."""
import multiprocessing
import queue
import socket
import statistics
import sys
import time
import uuid
from concurrent.futures import ThreadPoolExecutor

from kazoo.client import KazooClient

SAMPLES, DEATHS, SETTLE, SESSION_TIMEOUT = 200, 20, 0.004, 4
ROOT = f"/latency-{uuid.uuid4().hex}"


def connect():
    client = KazooClient(f"127.0.0.1:{int(sys.argv[1])}", timeout=SESSION_TIMEOUT)
    client.start()
    return client


def acquire(lock):
    lock.acquire()
    return time.perf_counter()


def pass_lock(first, second, pool):
    held, waiting = first.Lock(ROOT + "/lock"), second.Lock(ROOT + "/lock")
    held.acquire()
    for _ in range(SAMPLES):
        acquired = pool.submit(acquire, waiting)
        time.sleep(SETTLE)
        begun = time.perf_counter()
        held.release()
        yield acquired.result() - begun
        held, waiting = waiting, held


def call_new_instances(provider, caller):
    instance, lists, service = socket.create_server(("127.0.0.1", 0)), queue.Queue(), ROOT + "/orders"
    provider.ensure_path(service)
    caller.ChildrenWatch(service, lists.put)
    for _ in range(SAMPLES):
        assert lists.get() == []
        time.sleep(SETTLE)
        begun = time.perf_counter()
        registering = provider.create_async(service + "/a", b"%d" % instance.getsockname()[1], ephemeral=True)
        port, _ = caller.get(f"{service}/{lists.get()[0]}")
        with socket.create_connection(("127.0.0.1", int(port))), instance.accept()[0]:
            yield time.perf_counter() - begun
        provider.delete(registering.get())


def lead(path, may_begin, leads):
    may_begin.wait()
    connect().Election(path).run(lambda: (leads.set(), time.sleep(60)))


def start_leader(number):
    arguments = f"{ROOT}/leader-{number}", multiprocessing.Event(), multiprocessing.Event()
    process = multiprocessing.get_context("fork").Process(target=lead, args=arguments, daemon=True)
    process.start()
    return number, process, *arguments


def kill_leader(successor, pool, number, process, path, may_begin, leads):
    # ZooKeeper ends sessions only at its ticks, so the deaths are spread over a tick.
    time.sleep(SESSION_TIMEOUT / 2 * number / DEATHS)
    may_begin.set()
    leads.wait()
    elected = pool.submit(acquire, successor.Election(path).lock)
    time.sleep(SETTLE)
    begun = time.perf_counter()
    process.kill()
    return elected.result() - begun


def report(name, times):
    print(name, round(statistics.median(times) * 1e6))


def main():
    leaders = [start_leader(number) for number in range(DEATHS)]   # before this process has threads
    first, second = connect(), connect()
    with ThreadPoolExecutor(2 * DEATHS) as pool:
        report("lock", pass_lock(first, second, pool))
        report("service", call_new_instances(first, second))
        report("leader", pool.map(lambda leader: kill_leader(second, pool, *leader), leaders))
    first.stop()
    second.stop()


main()
