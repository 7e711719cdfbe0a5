"""The rows on one server, in groups that share their servers. docs/zookeeper.md describes each of them."""
import datetime
import os
import subprocess
import threading
import time
from typing import NamedTuple

import report
from report import FLOOR, Row
from servers import FAILURES, KEYS, Floor, load, load_command, load_until_served, say, started, sync_file_system

SMALL = {'keys': KEYS}
LIST_500 = {'first': KEYS, 'keys': 500}
LIST_5000 = {'first': 2 * KEYS, 'keys': 5000}
LARGE = {'first': 3 * KEYS, 'keys': 1, 'bytes': 100_000}
PROVIDERS = 100
RETAINED_SNAPSHOTS = 3
# For each row, the first key of its providers, and the number of their consumers.
STORMS = {'storm': (4 * KEYS, 20), 'herd': (5 * KEYS, 1000)}


class Rate(NamedTuple):
    subject: str
    shape: str
    scenario: str
    keys: dict
    connections: int
    outstanding: int
    shows_cpu: bool = False


RATES = {
    'get': Rate('reads', '50 connections with 10 requests each', 'get', SMALL, 50, 10),
    'get-many': Rate('reads', '1,000 connections with one request each', 'get', SMALL, 1000, 1, shows_cpu=True),
    'get-one': Rate('reads', 'one client that waits for each reply', 'get', SMALL, 1, 1),
    'get-large': Rate('reads of 100 KB', '10 connections', 'get', LARGE, 10, 1, shows_cpu=True),
    'list-500': Rate('lists of 500 children', '10 connections', 'list', LIST_500, 10, 1, shows_cpu=True),
    'list-5000': Rate('lists of 5,000 children', '10 connections', 'list', LIST_5000, 10, 1, shows_cpu=True),
    'list-10000': Rate('lists of 10,000 children', '10 connections', 'list', SMALL, 10, 1),
    'set': Rate('writes', '50 connections with 10 requests each', 'set', SMALL, 50, 10),
    'set-many': Rate('writes', '1,000 connections with one request each', 'set', SMALL, 1000, 1),
    'set-one': Rate('writes', 'one client that waits for each reply', 'set', SMALL, 1, 1),
}


class Comparison:
    """The rows that are measured so far, and what has failed."""

    def __init__(self, products, options):
        self.products, self.options, self.rows, self.failures = products, options, [], []
        self.services = [product for product in products if not isinstance(product, Floor)]
        self.start = time.monotonic()

    def wants(self, *names):
        return any(name in self.options.rows for name in names)

    def scaled(self, count):
        return max(1, round(count * self.options.scale))

    def add(self, label, unit='', shows_range=False):
        self.rows.append(Row(label, unit, shows_range=shows_range))
        return self.rows[-1]

    def fail(self, what, problem):
        self.failures.append(f'{what}: {problem}')
        say(f'Failed: {self.failures[-1]}')

    def attempt(self, names, measure, *arguments):
        """Measures some rows if one of them is wanted. A failure does not end the run."""
        try:
            if self.wants(*names):
                measure(self, *arguments)
        except FAILURES as problem:
            self.fail(', '.join(filter(self.wants, names)), problem)

    def table(self):
        title = f'on one machine with {len(os.sched_getaffinity(0))} cores, {datetime.date.today()}'
        return report.table(title, [product.name for product in self.products], self.rows)

    def record(self, rows):
        """Logs finished rows, and writes all results so far, so that a run that ends early loses nothing."""
        for row in rows:
            say(f'{time.monotonic() - self.start:4.0f} s  {row.label}: {row.values}')
        table = self.table()
        (self.options.out / 'table.md').write_text(table + '\n', encoding='utf-8')
        (self.options.out / 'chart.svg').write_text(report.chart(report.read_rows(table)), encoding='utf-8')

    def alternate(self, rows, products, rounds, measure):
        """Measures each product once in a round, with a value for each row. A product that fails keeps no value.

        Each round begins with another product, since a machine can become slower or faster.
        """
        failed = []
        for turn in range(rounds):
            for index in range(len(products)):
                if (product := products[(turn + index) % len(products)]) in failed:
                    continue
                try:
                    sync_file_system(self.options.data)
                    for row, value in zip(rows, measure(product)):
                        row.values.setdefault(product.name, []).append(value)
                except FAILURES as problem:
                    self.fail(f'{rows[0].label}, {product.name}', problem)
                    failed.append(product)
        for row in rows:
            for product in failed:
                row.values.pop(product.name, None)
        self.record(rows)

    def add_memory(self, label, products, measure):
        """Adds a row of resident memory. The servers start anew for it, because a tight heap would slow the other rows down."""
        row = self.add(label, 'MiB')

        def with_smallest_heap(product):
            mib, setting = product.smallest_heap(measure)
            if setting:
                row.settings[product.name] = setting
            return [mib]

        self.alternate([row], products, 1, with_smallest_heap)


def create(members, **keys):
    load('create', members, connections=4, outstanding=64, **keys)


def rewrite(members, znodes, intervals):
    """Sets random znodes, for a number of the product's default intervals between snapshots."""
    requests = int(intervals * members[0].product.writes_between_snapshots(znodes))
    load('rewrite', members, keys=znodes, requests=requests, connections=16, outstanding=64)


def measure_rate(members, rate, seconds):
    return load(rate.scenario, members, **rate.keys, connections=rate.connections, outstanding=rate.outstanding, seconds=seconds)


def one_server(comparison):
    options, rates = comparison.options, [rate for name, rate in RATES.items() if comparison.wants(name)]
    with started(comparison.products, 1, options) as servers:
        for product, members in servers.items():
            say(f'Warming {product.name} up.')
            for keys in (SMALL, LIST_500, LIST_5000, LARGE):
                create(members, **keys)
            for rate in (RATES['set'], RATES['list-10000'], RATES['get']):
                if comparison.wants('notify') or any(rate.scenario == wanted.scenario for wanted in rates):
                    measure_rate(members, rate, options.seconds * product.warm_up_factor)

        for rate in rates:
            rows = [comparison.add(f'{rate.subject} per second, {rate.shape}')]
            if rate.shows_cpu:
                rows.append(comparison.add(f'CPU time for each of these {rate.subject}', 'µs'))
            comparison.alternate(
                rows, comparison.products, options.rounds, lambda product: measure_rate(servers[product], rate, options.seconds))

        if comparison.wants('notify'):
            watchers = comparison.scaled(5000)
            comparison.alternate(
                [comparison.add(f'last of {watchers:,} notifications', 'ms')], comparison.products, min(3, options.rounds),
                lambda product: load('notify', servers[product], connections=watchers))

        for name, (first, consumers) in STORMS.items():
            if not comparison.wants(name):
                continue
            row = comparison.add(f'bytes for each of {consumers:,} consumers while {PROVIDERS} providers start in 5 s', 'lists')
            row.values[FLOOR] = [1.0]
            comparison.alternate(
                [row], comparison.services, 1,
                lambda product: load('storm', servers[product], first=first, keys=PROVIDERS, connections=consumers, seconds=5))


def idle_sessions(comparison):
    options, sessions = comparison.options, comparison.scaled(18_000)

    def idle(product):
        with started([product], 1, options) as servers:
            return load('idle', servers[product], connections=sessions, seconds=10 * options.seconds)

    def resident_mib(product):
        _, mib = idle(product)
        return mib

    comparison.alternate([comparison.add(f'CPU time for {sessions:,} idle sessions', '% of a core')], comparison.products, 1, idle)
    comparison.add_memory('memory with these sessions', comparison.products, resident_mib)


def tree_memory(comparison):
    znodes = comparison.scaled(1_000_000)

    def resident_mib(product):
        with started([product], 1, comparison.options) as servers:
            [server] = members = servers[product]
            create(members, keys=znodes)
            return server.resident_mib()

    comparison.add_memory(f'memory with {znodes:,} znodes', comparison.services, resident_mib)


class DiskProbe(threading.Thread):
    """Overwrites and flushes a block every 5 ms, as a journal does, and keeps the longest time that this took."""

    def __init__(self, path):
        super().__init__(daemon=True)
        self.path, self.ended, self.longest_ms = path, threading.Event(), 0

    def run(self):
        with self.path.open('wb', buffering=0) as file:
            while not self.ended.wait(0.005):
                start = time.monotonic()
                os.pwrite(file.fileno(), bytes(4096), 0)
                os.fdatasync(file.fileno())
                self.longest_ms = max(self.longest_ms, 1000 * (time.monotonic() - start))

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.ended.set()
        self.join()


def seconds_to_read(folder):
    start = time.monotonic()
    for path in filter(lambda path: path.is_file(), folder.rglob('*')):
        with path.open('rb', buffering=0) as file:
            while file.read(1 << 20):
                pass
    return time.monotonic() - start


def seconds_to_restart(member, znodes):
    """Kills a member. Returns the time from its start until its last znode can be read."""
    member.kill()
    start = time.monotonic()
    member.start()
    member.wait_until_serving()
    load_until_served('read', [member], first=znodes - 1)
    return time.monotonic() - start


def large_tree(comparison):
    znodes = max(2, comparison.scaled(3_000_000))
    waits = comparison.add(f'longest wait of a writer while the tree grows to {znodes:,} znodes', 'ms')
    restarts = comparison.add('restart with these znodes', 's')

    def grow(product):
        with started([product], 1, comparison.options) as servers:
            [server] = members = servers[product]
            create(members, keys=1)
            writer = subprocess.Popen(load_command('waits', members), stdin=subprocess.PIPE, stdout=subprocess.PIPE)
            with writer, DiskProbe(server.folder / 'probe') as disk:
                create(members, first=1, keys=znodes - 1)
                longest, _ = writer.communicate()
            if writer.returncode != 0:
                raise subprocess.CalledProcessError(writer.returncode, writer.args)

            rewrite(members, znodes, intervals=RETAINED_SNAPSHOTS + 0.5)
            restart = seconds_to_restart(server, znodes)
            if product is comparison.products[0]:
                server.kill()
                waits.values[FLOOR], restarts.values[FLOOR] = [disk.longest_ms], [seconds_to_read(server.folder / 'data')]
            return float(longest), restart

    comparison.alternate([waits, restarts], comparison.services, 1, grow)
