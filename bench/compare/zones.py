"""Three members behind proxies that delay their bytes: two near ones, and a far one."""
import asyncio
import contextlib
import re
import threading
import time

from report import FLOOR
from rows import create
from servers import OUT, Quorate, leader_last, load, load_until_served, started

NEAR_MS, FAR_MS = 30, 150  # round trips
ELECTIONS, HANDOVER_SECONDS = 6, 15
SNAPSHOT = {'keys': 25_000, 'bytes': 1000}
# With small segments and many snapshots, the journal that the far member has missed is soon gone.
SHORT_JOURNAL = ['snapCount=1000', 'snapSizeLimitInKb=1024', 'preAllocSize=4096', '4lw.commands.whitelist=srvr,mntr']


class Proxies:
    """TCP proxies that add latency in both directions. They do not limit the bytes in flight."""

    def __init__(self):
        self.loop = asyncio.new_event_loop()
        threading.Thread(target=self.loop.run_forever, daemon=True).start()

    def open(self, port, round_trip_ms):
        """Returns the port of a new proxy."""
        async def serve(*caller):
            with contextlib.closing(caller[1]), contextlib.suppress(OSError):
                callee = await asyncio.open_connection('127.0.0.1', port)
                await asyncio.gather(self._delay(caller[0], callee[1], round_trip_ms), self._delay(callee[0], caller[1], round_trip_ms))

        server = asyncio.run_coroutine_threadsafe(asyncio.start_server(serve, '127.0.0.1', 0), self.loop).result()
        return server.sockets[0].getsockname()[1]

    async def _delay(self, source, target, round_trip_ms):
        chunks = asyncio.Queue()

        async def receive():
            with contextlib.suppress(OSError):
                while chunk := await source.read(1 << 20):
                    chunks.put_nowait((self.loop.time() + round_trip_ms / 2000, chunk))
            chunks.put_nowait(None)

        async def send():
            while item := await chunks.get():
                await asyncio.sleep(item[0] - self.loop.time())
                if not target.is_closing():
                    target.write(item[1])
            target.close()

        await asyncio.gather(receive(), send())


def far_stays_leader(far, near):
    """Kills the leader. Returns whether the far member then leads for longer than a handover takes."""
    *others, leader = leader_last([far, *near])
    leader.kill()
    load_until_served('write', others[:1], bytes=SNAPSHOT['bytes'])
    leader.start()
    leader.wait_until_serving()
    deadline = time.monotonic() + HANDOVER_SECONDS
    while far.wait_until_serving() == 'leader':
        if time.monotonic() > deadline:
            return True
        time.sleep(0.1)
    return False


def zones(comparison):
    proxies, ours = Proxies(), comparison.products[0]

    def place(members):
        far = members[0]
        for member in members:
            rules = (f'{port}:{proxies.open(port, FAR_MS if far in (member, other) else NEAR_MS)}'
                     for other in members if other is not member for port in other.peer_ports)
            member.environment.update(LD_PRELOAD=str(OUT / 'redirect.so'), REDIRECT=' '.join(rules))
            if member.product is ours and member is not far:
                member.environment.update(QUORATE_PRIORITY='1')

    def measure(product):
        with started([product], 3, comparison.options, place, lines=SHORT_JOURNAL) as ensembles:
            far, *near = ensembles[product]
            load('create', near[:1], bytes=SNAPSHOT['bytes'])
            far.kill()
            load_until_served('write', near[:1], bytes=SNAPSHOT['bytes'])
            follower, leader = leader_last(near)
            yield from load('sync', [follower])
            if not comparison.wants('zones'):
                return

            create([leader], first=1, **SNAPSHOT)
            start = time.monotonic()
            far.start()
            far.wait_until_serving()
            load_until_served('read', [far], first=SNAPSHOT['keys'], bytes=SNAPSHOT['bytes'])
            yield time.monotonic() - start
            if not any(re.search(r'zk_snap_count\s+[1-9]', member.ask('mntr')) for member in near):
                raise OSError('the far member has caught up without a snapshot')

            if isinstance(product, Quorate):  # ZooKeeper elects by id
                yield sum(far_stays_leader(far, near) for _ in range(ELECTIONS))

    rows = [comparison.add(f'sync at a follower, {NEAR_MS} ms from the leader', 'ms')]
    rows[0].values[FLOOR] = [float(NEAR_MS)]
    if comparison.wants('zones'):
        rows += [comparison.add(f'start of a member that lacks 25 MB, {FAR_MS} ms from the leader', 's'),
                 comparison.add('elections after which that member stays leader', f'of {ELECTIONS}')]
    comparison.alternate(rows, comparison.services, 1, lambda product: list(measure(product)))
