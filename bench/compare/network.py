"""Gives each member a network namespace, and injects gray failures. This process's namespace is the router between the members.

A member has two links to the router: one for its clients, which never fails, and one for the other members.
Each fault is a context manager. When it ends, it raises OSError unless there is evidence that it was in effect.
"""
import contextlib
import ctypes
import os
import re
import signal
import socket
import subprocess
import threading
import time
from pathlib import Path
from statistics import median

from servers import Addresses

CLONE_NEWNET = 0x40000000
SO_SNDBUFFORCE = 32
DISCARD_PORT = 9
LOSS_PERCENT = 20
PATH_MTU = 1400
CONGESTED_RATE = '2mbit'
CROSS_TRAFFIC_BUFFER_BYTES = 50_000
CONGESTED_SECONDS_MIN = 0.05


def run(*command, script=()):
    return subprocess.run(command, input=''.join(f'{line}\n' for line in script), stdout=subprocess.PIPE, text=True, check=True).stdout


def become_router():
    """Moves this process into a new network namespace, so that no link or rule touches the machine's own network."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET) != 0:
        raise OSError(f'cannot create a network namespace: {os.strerror(ctypes.get_errno())}')
    run('ip', 'link', 'set', 'lo', 'up')
    Path('/proc/sys/net/ipv4/ip_forward').write_text('1')


class Host:
    """The network namespace of one member. The number, from 0 to 255, must be unique among the hosts that exist together."""

    def __init__(self, number, cleanup):
        self.addresses = Addresses(client=f'10.76.{number}.2', peer=f'10.77.{number}.2')
        self.peer_link = f'peer{number}'
        # The namespace exists once the shell has printed its line, and lasts until its standard input is closed.
        self.holder = cleanup.enter_context(
            subprocess.Popen(['unshare', '--net', 'sh', '-c', 'echo; exec cat'], stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.holder.stdout.readline()
        self.enter = ['nsenter', '--net', '--target', str(self.holder.pid)]
        self._add_link(f'client{number}', f'10.76.{number}', cleanup)
        self._add_link(self.peer_link, f'10.77.{number}', cleanup)
        # The effect of packet loss depends on the congestion control, so this pins Linux's usual default.
        run(*self.enter, 'ip', '-batch', '-', script=['link set lo up', f'route add 10.77.0.0/16 via 10.77.{number}.1 congctl cubic'])

    def _add_link(self, name, subnet, cleanup):
        # Without segmentation offload, the router sees the packets that a real wire would carry.
        run('ip', '-batch', '-', script=[
            f'link add {name} gso_max_segs 1 type veth peer name {name} gso_max_segs 1 netns {self.holder.pid}',
            f'address add {subnet}.1/24 dev {name}',
            f'link set {name} up'])
        # Linux removes a namespace in the background, and the next host may need the name sooner.
        cleanup.callback(subprocess.run, ['ip', 'link', 'delete', name], stderr=subprocess.DEVNULL)
        run(*self.enter, 'ip', '-batch', '-', script=[f'address add {subnet}.2/24 dev {name}', f'link set {name} up'])

    def round_trip_seconds(self):
        """Times a connection attempt to a closed port, over the link for members."""
        start = time.monotonic()
        with contextlib.suppress(ConnectionRefusedError):
            socket.create_connection((self.addresses.peer, DISCARD_PORT), timeout=5).close()
        return time.monotonic() - start


class NoFault:
    @contextlib.contextmanager
    def inject(self, member, host, log):
        yield


class Freeze:
    @contextlib.contextmanager
    def inject(self, member, host, log):
        member.process.send_signal(signal.SIGSTOP)
        yield
        if 'T (stopped)' not in Path(f'/proc/{member.process.pid}/status').read_text():
            raise OSError('the process was not frozen')
        log('the process was still frozen')
        member.process.send_signal(signal.SIGCONT)


class Drop:
    """The router silently drops the packets of a member that meet an nftables condition. Only members send packets through it."""
    INBOUND = 'ip daddr'
    OUTBOUND = 'ip saddr'

    def __init__(self, directions=(INBOUND, OUTBOUND), condition='', expected_percent=(100, 100)):
        self.directions = directions
        self.condition = condition
        self.expected_percent = expected_percent

    @contextlib.contextmanager
    def inject(self, member, host, log):
        table = host.peer_link
        rules = [f'add rule {table} faults {direction} {host.addresses.peer} counter name seen {self.condition} counter name dropped drop'
                 for direction in self.directions]
        run('nft', '-f', '-', script=[
            f'add table {table}',
            f'add counter {table} seen',
            f'add counter {table} dropped',
            f'add chain {table} faults {{ type filter hook forward priority 0; }}',
            *rules])
        try:
            yield
            run('nft', 'flush', 'chain', table, 'faults')  # stops both counters simultaneously
            seen = self._packets(table, 'seen')
            dropped = self._packets(table, 'dropped')
        finally:
            run('nft', 'delete', 'table', table)
        evidence = f'the router dropped {dropped:,} of {seen:,} packets'
        lowest, highest = self.expected_percent
        if dropped == 0 or not lowest <= 100 * dropped / seen <= highest:
            raise OSError(f'the fault did not work as intended: {evidence}')
        log(evidence)

    @staticmethod
    def _packets(table, counter):
        return int(re.search(r'packets (\d+)', run('nft', 'list', 'counter', table, counter))[1])


class Congestion:
    """Cross traffic keeps a queue in front of the member full. Packets are delayed, but not lost."""

    @contextlib.contextmanager
    def inject(self, member, host, log):
        run('tc', 'qdisc', 'add', 'dev', host.peer_link, 'root', 'tbf', 'rate', CONGESTED_RATE, 'burst', '2k', 'limit', '4m')
        is_over = threading.Event()
        sender = threading.Thread(target=self._send_cross_traffic, args=(host, is_over), daemon=True)
        sender.start()
        try:
            yield
            seconds = median(host.round_trip_seconds() for _ in range(3))
        finally:
            is_over.set()
            sender.join()
        evidence = f'a round trip took {1000 * seconds:.0f} ms'
        if seconds < CONGESTED_SECONDS_MIN:
            raise OSError(f'the link was not congested: {evidence}')
        log(evidence)

    @staticmethod
    def _send_cross_traffic(host, is_over):
        with socket.socket(type=socket.SOCK_DGRAM) as sender:
            # Queued packets count against the send buffer, so its size sets the length of the queue.
            sender.setsockopt(socket.SOL_SOCKET, SO_SNDBUFFORCE, CROSS_TRAFFIC_BUFFER_BYTES)
            while not is_over.is_set():
                sender.sendto(bytes(1400), (host.addresses.peer, DISCARD_PORT))


FAULTS = {
    'frozen': ('frozen process', Freeze()),
    'inbound': ('receives nothing', Drop([Drop.INBOUND])),
    'outbound': ('sends nothing', Drop([Drop.OUTBOUND])),
    'mtu': ('MTU black hole', Drop(condition=f'meta length > {PATH_MTU}', expected_percent=(0, 99))),
    'loss': (f'{LOSS_PERCENT} % packet loss',
             Drop(condition=f'numgen random mod 100 < {LOSS_PERCENT}', expected_percent=(LOSS_PERCENT - 10, LOSS_PERCENT + 10))),
    'congestion': ('congested link', Congestion()),
}
