"""The rows on three members, in groups that share their ensembles. docs/zookeeper.md describes each of them."""
import collections
import copy
import functools
import math
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from statistics import median
from typing import NamedTuple

import report
from rows import RATES, RETAINED_SNAPSHOTS, SMALL, create, measure_rate, rewrite, seconds_to_restart
from servers import KEYS, SHORT_TICKS, Floor, Quorate, ZooKeeper, compile_java, leader_last, load, make_certificates, say, started

SET_THREE = RATES['set']._replace(connections=200, outstanding=16)
CONNECTIONS, ROUNDS_MAX = 48, 5
WRITE_RATES, TLS_RATE, MIXED_RATE = (100, 1000, 5000), 1000, 2000
READ_PERCENTS, PERCENTILES = (50, 95), (50, 99, 99.9)
PLOT_STEP_SECONDS = 0.25
# Disables periodic snapshots, which ZooKeeper takes every 50,000 to 100,000 writes. The benchmarks trigger theirs explicitly.
FEW_SNAPSHOTS = ['snapCount=10000000']
LARGE_VALUE, LARGE_RATE = {'first': 999 * KEYS, 'keys': 1, 'bytes': 1_000_000}, 10
FIRST_PATH, APPLICATION_SESSIONS, SETTLE_SECONDS = '/000/0000000', 30, 2
# For each row: its label, its scenario in load/recipes.c, and the scenario's options.
RECIPES = {
    'lock': ('handovers of a lock per second, 10 contenders', 'lock', {'connections': 10}),
    'lock-one': ('acquisitions of an uncontended lock per second', 'lock', {'connections': 1}),
    'registrations': ('registrations per second that come and go under 100 watches', 'register', {'connections': 100}),
    'queue': ('tasks per second in a queue of 1,000 with 12 workers', 'queue', {'connections': 12, 'keys': 1000}),
}


class Sample(NamedTuple):
    due: float  # by time.monotonic
    member: int  # an index into the members that got the load
    is_read: bool
    ms: float


class OpenLoop(NamedTuple):
    start: float
    cpu_microseconds: float  # per request, summed over all members
    samples: list

    def reads(self):
        return [sample for sample in self.samples if sample.is_read]

    def writes(self):
        return [sample for sample in self.samples if not sample.is_read]


def pace(members, **options):
    """Runs the open loop of load/pace.c."""
    start, cpu_microseconds, *numbers = load('pace', members, **{'connections': CONNECTIONS, **options})
    lines = (numbers[at:at + 4] for at in range(0, len(numbers), 4))
    samples = [Sample(due, int(member), bool(is_read), 1000 * seconds) for due, member, is_read, seconds in lines]
    return OpenLoop(start, cpu_microseconds, samples)


def percentile(samples, percent):
    if not samples:
        raise OSError('the measurement is too short for any request to count')
    return sorted(sample.ms for sample in samples)[math.ceil(len(samples) * percent / 100) - 1]


def services_of(ensembles):
    return [product for product in ensembles if not isinstance(product, Floor)]


def warm_up(ensembles, seconds):
    """Creates the keys. Full load makes the JIT compiler find the hot code, and a moderate load leaves it the time to compile."""
    for product, members in ensembles.items():
        say(f'Warming three members of {product.name} up.')
        create(members, **SMALL)
        measure_rate(members, SET_THREE, seconds * product.ensemble_warm_up_factor / 4)
        measure_rate(members, RATES['get'], seconds * product.ensemble_warm_up_factor / 20)
        pace(members, **SMALL, rate=3000, reads=30, seconds=seconds * product.ensemble_warm_up_factor * 0.6)


def throughput(comparison, ensembles):
    options = comparison.options
    comparison.alternate(
        [comparison.add('writes per second, three members, 200 connections with 16 requests each')], list(ensembles), options.rounds,
        lambda product: measure_rate(ensembles[product], SET_THREE, options.seconds))


def recipe(name, comparison, ensembles):
    """Measures a recipe. The first session connects to a follower, as two out of three clients do."""
    label, scenario, shape = RECIPES[name]
    options = comparison.options

    def measure(product):
        return load(scenario, leader_last(ensembles[product]), **shape, seconds=2 * options.seconds)

    # The warm-up has many short runs, because sessions that only watch send no pings.
    for product in services_of(ensembles):
        for _ in range(product.ensemble_warm_up_factor // 4):
            measure(product)
    comparison.alternate([comparison.add(label)], services_of(ensembles), options.rounds, measure)


def write_costs(comparison, ensembles):
    options = comparison.options
    for rate in WRITE_RATES:
        def measure(product):
            loop = pace(ensembles[product], **SMALL, rate=rate, seconds=3 * options.seconds)
            return loop.cpu_microseconds, percentile(loop.samples, 50)

        rows = [comparison.add(f'CPU time for a write, {rate:,} writes per second', 'µs'),
                comparison.add(f'median latency of a write, {rate:,} writes per second', 'ms')]
        comparison.alternate(rows, list(ensembles), min(ROUNDS_MAX, options.rounds), measure)


def without_sessions(comparison, ensembles, label='CPU time of three members without sessions'):
    """Measures all ensembles at once, since they hardly disturb each other."""
    def cpu_seconds():
        return {product: sum(member.cpu_seconds() for member in ensembles[product]) for product in services_of(ensembles)}

    seconds = 40 * comparison.options.seconds
    time.sleep(seconds / 10)  # Let background work from the previous row finish.
    before = cpu_seconds()
    time.sleep(seconds)
    after = cpu_seconds()
    comparison.alternate(
        [comparison.add(label, '% of a core')], list(after), 1,
        lambda product: [100 * (after[product] - before[product]) / seconds])


def with_equal_timeouts(comparison):
    def shorten_ticks(members):
        for member in members:
            if isinstance(member.product, ZooKeeper):
                with (member.folder / 'zoo.cfg').open('a') as config:
                    print(*SHORT_TICKS, sep='\n', file=config)

    with started([product.tuned() for product in comparison.services], 3, comparison.options, shorten_ticks) as ensembles:
        warm_up(ensembles, comparison.options.seconds)
        without_sessions(comparison, ensembles, 'CPU time of three members without sessions, with equal timeouts')


def encrypted_members(comparison):
    """Gives ZooKeeper's members TLS too. Quorate's members already have it, through their secret."""
    options = comparison.options
    trust_store, key_store = make_certificates()

    def encrypt(members):
        if isinstance(members[0].product, ZooKeeper):
            ZooKeeper.add_member_tls(members, trust_store, key_store)

    with started([product.tuned() for product in comparison.services], 3, options, encrypt, lines=FEW_SNAPSHOTS) as ensembles:
        warm_up(ensembles, options.seconds)
        comparison.alternate(
            [comparison.add(f'median latency of a write, {TLS_RATE:,} writes per second, ZooKeeper with sslQuorum', 'ms')],
            list(ensembles), min(ROUNDS_MAX, options.rounds),
            lambda product: [percentile(pace(ensembles[product], **SMALL, rate=TLS_RATE, seconds=3 * options.seconds).samples, 50)])


def beside_large_writes(comparison, ensembles):
    seconds = 4 * comparison.options.seconds

    def measure(product):
        members = leader_last(ensembles[product])
        with ThreadPoolExecutor() as background:
            large = background.submit(pace, members[:1], **LARGE_VALUE, connections=1, rate=LARGE_RATE, seconds=seconds)
            small = pace(members, **SMALL, rate=MIXED_RATE, reads=50, seconds=seconds)
            large.result()
        return percentile(small.reads(), 99), percentile(small.writes(), 99)

    for product in services_of(ensembles):
        create(ensembles[product], **LARGE_VALUE)
    rows = [comparison.add(f'p99 of small {kind} beside {LARGE_RATE} writes of 1 MB per second', 'ms') for kind in ('reads', 'writes')]
    comparison.alternate(rows, services_of(ensembles), min(3, comparison.options.rounds), measure)


def fill(ensembles, znodes):
    """Adds znodes to the keys that are there. Each member then writes a snapshot, so that none is due during a measurement."""
    say(f'Filling the trees with {znodes:,} znodes.')
    for members in ensembles.values():
        load('create', members, first=KEYS, keys=znodes - KEYS, batch=100, connections=4, outstanding=4)
    write_snapshots(ensembles)


def write_snapshots(ensembles):
    members = [member for members in ensembles.values() for member in members]
    with ThreadPoolExecutor(len(members)) as background:
        list(background.map(lambda member: member.product.write_snapshot(member), members))


def pace_with_snapshot(members, seconds, **options):
    """Makes the last member write a snapshot after a fifth of the time. Returns the loop, and the start and the end of the snapshot."""
    with ThreadPoolExecutor() as background:
        loop = background.submit(pace, members, seconds=seconds, **options)
        time.sleep(seconds / 5)
        start = time.monotonic()
        members[-1].product.write_snapshot(members[-1])
        end = time.monotonic()
        return loop.result(), (start, end)


def trace_of(loop, snapshot):
    def over_time(samples, summarize):
        steps = collections.defaultdict(list)
        for sample in samples:
            steps[(sample.due - loop.start) // PLOT_STEP_SECONDS].append(sample.ms)
        return [((step + 0.5) * PLOT_STEP_SECONDS, summarize(latencies)) for step, latencies in sorted(steps.items())]

    return report.Trace(over_time(loop.reads(), median), over_time(loop.samples, max), tuple(moment - loop.start for moment in snapshot))


def slowdown_of_reads(loop, member, snapshot):
    """Returns the median of the reads at a member during its snapshot, divided by the median of its other reads."""
    start, end = snapshot
    reads = [sample for sample in loop.reads() if sample.member == member]
    during = [sample for sample in reads if start <= sample.due <= end]
    usual = [sample for sample in reads if not start <= sample.due <= end]
    return percentile(during, 50) / percentile(usual, 50)


def median_trace(rounds):
    """Returns the trace of the round with the median p99.9 of writes. A round is a result of pace_with_snapshot."""
    ranked = sorted(rounds, key=lambda result: percentile(result[0].writes(), 99.9))
    return trace_of(*ranked[len(ranked) // 2])


def latency(comparison, ensembles, znodes):
    """A round is long enough for the snapshot, and for the deletion of the files that it replaces."""
    seconds, panels = 30 * comparison.options.seconds, {}
    for product, members in ensembles.items():  # The JIT compiler and the collector catch up after the filling.
        pace(members, keys=znodes, rate=MIXED_RATE, reads=50, seconds=comparison.options.seconds * product.warm_up_factor)
    for percent in READ_PERCENTS:
        plotted = collections.defaultdict(list)

        def measure(product):
            members = leader_last(ensembles[product])
            loop, snapshot = pace_with_snapshot(members, seconds, keys=znodes, rate=MIXED_RATE, reads=percent)
            if product.name != report.BASELINE:
                plotted[product.name].append((loop, snapshot))
            return [*(percentile(samples, rank) for samples in (loop.reads(), loop.writes()) for rank in PERCENTILES),
                    slowdown_of_reads(loop, len(members) - 1, snapshot), snapshot[1] - snapshot[0],
                    100 * loop.cpu_microseconds * MIXED_RATE / 1e6]

        rows = [comparison.add(f'{percent} % reads: p{rank} of {kind}', 'ms', shows_range=True)
                for kind in ('reads', 'writes') for rank in PERCENTILES]
        rows += [comparison.add(f'{percent} % reads: median of reads at the leader during its snapshot', '× the usual'),
                 comparison.add(f'{percent} % reads: duration of the snapshot', 's'),
                 comparison.add(f'{percent} % reads: CPU time of the three members', '% of a core')]
        comparison.alternate(rows, list(ensembles), min(ROUNDS_MAX, comparison.options.rounds), measure)
        if plotted:
            title = f'{MIXED_RATE:,} requests per second, {percent} % reads, three members with {znodes:,} znodes'
            panels[title] = {name: median_trace(rounds) for name, rounds in plotted.items()}
            (comparison.options.out / 'latency.svg').write_text(report.latency_plot(panels, seconds), encoding='utf-8')


def snapshot_files(member):
    return set(member.folder.glob('data/**/snapshot[-.]*'))


def rewrite_half_an_interval(members, znodes):
    """Writes half a snapshot interval of journal. Starts over if the follower took a snapshot, which would shorten its replay."""
    follower = leader_last(members)[0]
    before = snapshot_files(follower)
    rewrite(members, znodes, intervals=0.5)
    if snapshot_files(follower) - before:
        follower.product.write_snapshot(follower)
        rewrite(members, znodes, intervals=0.5)


def follower_restart(comparison, ensembles, znodes):
    """The data directories first get into their steady state: retained snapshots, and half an interval of journal after the last."""
    for _ in range(RETAINED_SNAPSHOTS):
        for members in ensembles.values():
            rewrite(members, znodes, intervals=1)
        write_snapshots(ensembles)
    for members in ensembles.values():
        rewrite_half_an_interval(members, znodes)
    comparison.alternate(
        [comparison.add(f'restart of a follower with {znodes:,} znodes', 's')], list(ensembles), min(3, comparison.options.rounds),
        lambda product: [seconds_to_restart(leader_last(ensembles[product])[0], znodes)])


SMALL_TREE_ROWS = {
    **{name: functools.partial(recipe, name) for name in RECIPES},
    'set-three': throughput, 'write': write_costs, 'no-sessions': without_sessions, 'large-writes': beside_large_writes}
LARGE_TREE_ROWS = {'latency': latency, 'restart-three': follower_restart}
STEADY_ROWS = [*SMALL_TREE_ROWS, *LARGE_TREE_ROWS]


def steady_load(comparison):
    """The restarts come last, because a new JVM is cold."""
    with started([product.tuned() for product in comparison.products], 3, comparison.options, lines=FEW_SNAPSHOTS) as ensembles:
        warm_up(ensembles, comparison.options.seconds)
        for name, measure in SMALL_TREE_ROWS.items():
            comparison.attempt([name], measure, ensembles)
        if not comparison.wants(*LARGE_TREE_ROWS):
            return
        services = {product: ensembles[product] for product in services_of(ensembles)}
        znodes = max(2 * KEYS, round(comparison.scaled(1_000_000), -2))  # whole batches
        fill(services, znodes)
        for name, measure in LARGE_TREE_ROWS.items():
            comparison.attempt([name], measure, services, znodes)


def failover(comparison, ensembles):
    def pause(product):
        *_, leader = members = leader_last(ensembles[product])
        result = load('failover', members)
        leader.kill()
        leader.start()
        leader.wait_until_serving()
        return result

    row = comparison.add('pause between writes when the leader of three servers is killed', 'ms')
    comparison.alternate([row], list(ensembles), comparison.options.rounds, pause)


def observe(members, class_path, disturb):
    """Runs Application.java while the members are disturbed. Returns its failures, disconnects, median pause and longest pause."""
    # With only the quick JIT compiler, the client leaves more of the shared cores to the servers.
    command = ['java', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Dlog4j2.level=OFF', '-cp', class_path, 'Application', FIRST_PATH,
               str(APPLICATION_SESSIONS), *(str(member.port) for member in members)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as application:
        if application.stdout.readline():
            disturb(leader_last(members))
        output, _ = application.communicate()
    if application.returncode != 0:
        raise subprocess.CalledProcessError(application.returncode, command)
    failed, disconnects, microseconds = zip(*(map(int, line.split()) for line in output.splitlines()))
    return sum(failed), sum(disconnects), median(microseconds) / 1000, max(microseconds) / 1000


def kill_leader(members):
    members[-1].kill()
    time.sleep(SETTLE_SECONDS)


def restart_in_turn(members):
    for member in members:
        member.restart()
        time.sleep(SETTLE_SECONDS)


def application(comparison, ensembles):
    zookeeper = next((product for product in ensembles if isinstance(product, ZooKeeper)), None)
    if not zookeeper:
        return say("The row application is left out, because it needs ZooKeeper's client.")
    class_path = compile_java(zookeeper.class_path, 'Application')

    def measure(product, disturb):
        try:
            return observe(ensembles[product], class_path, disturb)
        finally:
            for member in ensembles[product]:
                if member.process.poll() is not None:
                    member.start()
                    member.wait_until_serving()

    for event, disturb, rounds in (('the leader is killed', kill_leader, 3), ('a rolling restart', restart_in_turn, 1)):
        rows = [comparison.add(f'{event}: failed requests', 'in all'),
                comparison.add(f'{event}: disconnects', 'in all'),
                comparison.add(f'{event}: longest pause of the median session', 'ms'),
                comparison.add(f'{event}: longest pause of any session', 'ms')]
        comparison.alternate(rows, list(ensembles), min(rounds, comparison.options.rounds), lambda product: measure(product, disturb))


def failures(comparison):
    """Uses only a short warm-up, because these rows keep restarting the members."""
    with started([product.tuned() for product in comparison.services], 3, comparison.options) as ensembles:
        warm_up(ensembles, comparison.options.seconds / 5)
        comparison.attempt(['failover'], failover, ensembles)
        comparison.attempt(['application'], application, ensembles)


def tls_cost(comparison):
    """Compares two ensembles of each binary of Quorate. ZooKeeper is left out, because it would need two further warm-ups."""
    options = comparison.options
    trust_store, key_store = make_certificates()
    plain = [product.without_secret() for product in comparison.products if isinstance(product, Quorate)]
    secure = {product: copy.copy(product) for product in plain}

    def adjust(members):
        if members[0].product not in secure:
            Quorate.add_tls(members, trust_store, key_store)
            Quorate.add_member_tls(members, trust_store, key_store)

    with started([*secure, *secure.values()], 3, options, adjust) as ensembles:
        def microseconds(product, **clients):
            return pace(ensembles[product], **SMALL, **clients, rate=TLS_RATE, seconds=3 * options.seconds).cpu_microseconds

        for members in ensembles.values():
            create(members, **SMALL)
        comparison.alternate(
            [comparison.add(f'CPU time for a write with TLS everywhere, {TLS_RATE:,} writes per second', '× plain')],
            list(secure), min(ROUNDS_MAX, options.rounds),
            lambda product: [microseconds(secure[product], tls=key_store) / microseconds(product)])
