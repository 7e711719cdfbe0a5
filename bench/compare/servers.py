"""Starts Quorate, ZooKeeper and the floor on 127.0.0.1. The first two get the same zoo.cfg, and flush each write."""
import contextlib
import copy
import functools
import os
import platform
import re
import resource
import secrets
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import NamedTuple

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
OUT = ROOT / 'artifacts' / 'compare'
START_SECONDS_MAX = 120
PORTS_PER_ENSEMBLE = 20
HEAP_STEP_MIB, HEAP_MIB_MAX = 100, 2000
KEYS = 10_000  # KEYS_PER_PARENT of load/load.h
# A fixed heap, short GC pauses, and no hsperfdata file, whose writes could prolong the pauses.
# Without a limit on the size of a log file, a restart would read all writes since the last periodic snapshot.
TUNING = ['-Xms2g', '-Xmx2g', '-XX:+UseG1GC', '-XX:MaxGCPauseMillis=50', '-XX:+UseTransparentHugePages', '-XX:+PerfDisableSharedMem',
          '-Dzookeeper.txnLogSizeLimitInKb=131072']
# For light loads: the JVM reaches its speed within seconds, and its compiler and collector leave the cores to other processes.
LIGHT_JVM = ['-Xms256m', '-Xmx256m', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-XX:+PerfDisableSharedMem']
TIMING = ['tickTime=2000', 'initLimit=10', 'syncLimit=5']  # as in ZooKeeper's zoo_sample.cfg
# Brings ZooKeeper's leader timeout (syncLimit ticks) close to Quorate's 0.5 s. The last two settings compensate for the shorter tick.
SHORT_TICKS = ('tickTime=200', 'syncLimit=3', 'initLimit=100', 'maxSessionTimeout=40000')
NEW_CERTIFICATE = ['openssl', 'req', '-x509', '-nodes', '-days', '90', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256']
FAILURES = (subprocess.CalledProcessError, OSError)


def say(text):
    print(text, file=sys.stderr, flush=True)


def build_quorate():
    """Compiles to native code with the options of hosts/deploy/build."""
    if not shutil.which('dotnet'):
        sys.exit('dotnet is not on the PATH. Install the .NET 10 SDK, or name a binary with --quorate.')
    say('Compiling Quorate to native code.')
    target = ['-r', 'linux-arm64'] if platform.machine() == 'aarch64' else ['-r', 'linux-x64', '-p:IlcInstructionSet=x86-64-v2']
    subprocess.run(
        ['dotnet', 'publish', 'hosts/quorate', '-c', 'Release', *target, '--artifacts-path', OUT / 'dotnet', '-p:ArtifactsPivots=release',
         '-p:PlatformTarget=AnyCPU', '-p:UseSharedCompilation=true', '-p:RunAnalyzers=false', '-p:PublishAot=true',
         '-p:OptimizationPreference=Speed', '-o', OUT / 'native'], cwd=ROOT, stdout=sys.stderr, check=True)
    return OUT / 'native' / 'quorate'


def prepare(options):
    """Makes the folders, compiles the C programs, and lets this process and its children have as many files as the system allows."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # unwinds, so that the servers end too
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    OUT.mkdir(parents=True, exist_ok=True)
    options.data.mkdir(parents=True, exist_ok=True)
    if not shutil.which('cc'):
        sys.exit('The load generator needs a C compiler and OpenSSL. On Debian: apt-get install gcc libc6-dev libssl-dev')
    for name, *sources in (('load', *(HERE / 'load').glob('*.c'), '-lssl', '-lcrypto', '-lm'), ('floor', HERE / 'floor.c', '-lssl'),
                           ('replicated-floor', HERE / 'replicated-floor.c', '-pthread'),
                           ('redirect.so', '-shared', '-fPIC', HERE / 'redirect.c')):
        subprocess.run(['cc', '-O2', '-Wall', '-Wextra', '-o', OUT / name, *sources], check=True)


@functools.cache
def compile_java(class_path, name):
    """Compiles a class of this folder. Returns a class path that includes it."""
    subprocess.run(['javac', '-proc:none', '-nowarn', '-cp', class_path, '-d', OUT / 'classes', HERE / f'{name}.java'], check=True)
    return f'{class_path}:{OUT / "classes"}'


def load_command(scenario, members, **options):
    """Returns the command line of the load generator. It counts the CPU time of all members."""
    ports = [member.secure_port if 'tls' in options else member.port for member in members]
    return [str(OUT / 'load'), scenario, *(f'--pid={member.process.pid}' for member in members),
            *(f'--port={port}' for port in ports), *(f'--{name}={value}' for name, value in options.items())]


def load(scenario, members, **options):
    """Runs a scenario of the load generator, and returns the numbers that it prints."""
    return [float(number) for number in subprocess.check_output(load_command(scenario, members, **options)).split()]


def load_until_served(scenario, members, **options):
    """Repeats a scenario until it succeeds."""
    deadline = time.monotonic() + START_SECONDS_MAX
    while (result := subprocess.run(load_command(scenario, members, **options), stderr=subprocess.PIPE, text=True)).returncode != 0:
        if time.monotonic() > deadline:
            raise OSError(f'{members[0].product.name} does not serve on port {members[0].port}: {result.stderr}')
        time.sleep(0.02)


def sync_file_system(folder):
    """Flushes dirty pages from earlier work. Linux would write them back up to 30 s later, and stall another product's flushes."""
    subprocess.run(['sync', '--file-system', folder], check=True)


@contextlib.contextmanager
def started(products, size, options, adjust=lambda members: None, **settings):
    """Starts an empty ensemble of each product. Yields the members by product."""
    sync_file_system(options.data)
    with tempfile.TemporaryDirectory(dir=options.data) as folder, contextlib.ExitStack() as running:
        ensembles = {}
        for index, product in enumerate(products):
            ensembles[product] = product.members(Path(folder, str(index)), options.port + PORTS_PER_ENSEMBLE * index, size, **settings)
            adjust(ensembles[product])
            for member in ensembles[product]:
                running.callback(member.kill)
                member.start()
        for members in ensembles.values():
            for member in members:
                member.wait_until_serving()
        yield ensembles


def cpu_seconds(process):
    """Reads the clock that clock_getcpuclockid returns on Linux. The ticks in /proc are too coarse for an idle server."""
    return time.clock_gettime(~process.pid << 3 | 2)


def make_certificates(folder=OUT):
    """Makes an authority, and a certificate for servers and clients, with keys on P-256. Returns the trust store and the key store."""
    authority = folder / 'authority.pem'
    subprocess.run([*NEW_CERTIFICATE, '-subj', '/CN=authority', '-keyout', folder / 'authority.key', '-out', authority],
                   capture_output=True, check=True)
    return authority, issue_certificate(folder, 'localhost')


def issue_certificate(folder, name):
    """Replaces the key store of make_certificates atomically, and returns it."""
    issued = folder / 'key.new'
    issued.write_bytes(subprocess.run(
        [*NEW_CERTIFICATE, '-subj', f'/CN={name}', '-CA', folder / 'authority.pem', '-CAkey', folder / 'authority.key', '-keyout', '-',
         '-addext', 'basicConstraints=CA:FALSE', '-addext', 'subjectAltName=IP:127.0.0.1'], capture_output=True, check=True).stdout)
    return issued.replace(folder / 'key.pem')


def leader_last(members):
    return sorted(members, key=lambda member: member.wait_until_serving() == 'leader')


class Addresses(NamedTuple):
    """Where a member listens for clients, and for the other members."""
    client: str = '127.0.0.1'
    peer: str = '127.0.0.1'


class Member:
    """A server process with its folder and its port for clients."""

    def __init__(self, product, folder, port, command, peer_ports=(), host='127.0.0.1'):
        self.product, self.folder, self.log, self.port, self.command = product, folder, folder / 'log', port, command
        self.peer_ports, self.environment = peer_ports, dict(os.environ)
        self.host = host
        self.process = self.secure_port = None

    def start(self):
        with socket.socket() as probe:
            if probe.connect_ex((self.host, self.port)) == 0:
                raise OSError(f'port {self.port} is in use. Choose other ports with --port.')
        with self.log.open('a') as log:
            self.process = subprocess.Popen(self.command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=self.environment)

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def restart(self):
        """Stops the process as a service manager does, starts it again, and waits until it serves."""
        self.process.terminate()
        self.process.wait()
        self.start()
        self.wait_until_serving()

    def wait_until_serving(self):
        """Returns the mode: leader, follower, observer or standalone."""
        deadline = time.monotonic() + START_SECONDS_MAX
        while self.process.poll() is None and time.monotonic() < deadline:
            try:
                if mode := self.product.mode(self):
                    return mode
            except OSError:
                pass  # The port is not open yet.
            time.sleep(0.05)
        raise OSError(f'{self.product.name} does not serve on port {self.port}. Its log ends with:\n{self.log.read_text()[-2000:]}')

    def resident_mib(self):
        return int(re.search(r'VmRSS:\s*(\d+)', Path(f'/proc/{self.process.pid}/status').read_text())[1]) / 1024

    def cpu_seconds(self):
        return cpu_seconds(self.process)

    def ask(self, word, timeout=10):
        """Returns the answer to a four-letter word."""
        with socket.create_connection((self.host, self.port), timeout) as connection:
            connection.sendall(word.encode())
            return connection.makefile().read()


class Product:
    warm_up_factor, ensemble_warm_up_factor = 2, 4

    def tuned(self):
        """Returns the product as it runs in the rows on three members. Only ZooKeeper needs other settings than its defaults."""
        return self

    def smallest_heap(self, measure):
        """Returns the result of a measurement of memory, and the setting of the heap that it needed. Only a JVM has such a setting."""
        return measure(self), None


class Floor(Product):
    name = 'floor'

    def members(self, folder, port, size, lines=()):
        """Prepares the single-server or replicated floor. Ignores lines, because the floor has no zoo.cfg."""
        homes = [folder / f'member-{i + 1}' for i in range(size)]
        for home in homes:
            home.mkdir(parents=True)
        if size == 1:
            return [Member(self, homes[0], port, [OUT / 'floor', str(port), homes[0] / 'journal'])]
        return [Member(self, home, port + i, [OUT / 'replicated-floor', str(i), str(port), home / 'journal'])
                for i, home in enumerate(homes)]

    @staticmethod
    def add_tls(members, trust_store, key_store):
        """Turns the only port into one with mutual TLS."""
        [member] = members
        member.secure_port = member.port
        member.command += [trust_store, key_store]

    def mode(self, member):
        socket.create_connection(('127.0.0.1', member.port)).close()
        return 'standalone'


class ZooCfgProduct(Product):
    """A server that reads a zoo.cfg. Quorate and ZooKeeper get the same one."""

    def members(self, folder, port, size, lines=(), addresses=None):
        """Prepares an ensemble that uses three ports for each member. Members after the third are observers."""
        ports = [(port + size + i, port + 2 * size + i) for i in range(size)]
        addresses = addresses or [Addresses()] * size
        peers = [f'server.{i + 1}={addresses[i].peer}:{ports[i][0]}:{ports[i][1]}{":observer" if i >= 3 else ""}'
                 for i in range(size) if size > 1]
        members = []
        for i in range(size):
            home = folder.resolve() / f'member-{i + 1}'
            (home / 'data').mkdir(parents=True)
            if peers:
                (home / 'data' / 'myid').write_text(f'{i + 1}\n')
            (home / 'zoo.cfg').write_text('\n'.join([
                f'dataDir={home / "data"}', f'clientPort={port + i}', f'clientPortAddress={addresses[i].client}', 'maxClientCnxns=0',
                *TIMING, 'admin.enableServer=false', *lines, *peers, '']))
            members.append(Member(self, home, port + i, [*self.command, home / 'zoo.cfg'], ports[i], addresses[i].client))
        return members

    @staticmethod
    def add_tls(members, trust_store, key_store):
        """Gives each member a fourth port, with mutual TLS."""
        for member in members:
            member.secure_port = member.port + 3 * len(members)
            with (member.folder / 'zoo.cfg').open('a') as config:
                print(f'secureClientPort={member.secure_port}', 'secureClientPortAddress=127.0.0.1', f'ssl.keyStore.location={key_store}',
                      f'ssl.trustStore.location={trust_store}', 'serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory',
                      sep='\n', file=config)

    @staticmethod
    def add_member_tls(members, trust_store, key_store):
        """Makes the members use mutual TLS among each other."""
        for member in members:
            with (member.folder / 'zoo.cfg').open('a') as config:
                print('sslQuorum=true', f'ssl.quorum.keyStore.location={key_store}', f'ssl.quorum.trustStore.location={trust_store}',
                      sep='\n', file=config)

    def mode(self, member):
        # ZooKeeper may never answer a connection that arrives during its start.
        found = re.search(r'Mode: (leader|follower|observer|standalone)', member.ask('srvr', timeout=0.5))
        return found and found[1]


class Quorate(ZooCfgProduct):
    def __init__(self, binary, name='Quorate', has_secret=False):
        self.name, self.command = name, [binary.resolve(), 'serve']
        self.peer_lines = [f'quorate.peerSecret={secrets.token_hex()}'] if has_secret else []

    def members(self, folder, port, size, lines=(), addresses=None):
        return super().members(folder, port, size, [*lines, *(self.peer_lines if size > 1 else [])], addresses)

    def without_secret(self):
        plain = copy.copy(self)
        plain.peer_lines = []
        return plain

    def writes_between_snapshots(self, znodes):
        """By default, a snapshot is due when the journal has grown by the size of the tree."""
        return int(0.8 * znodes)

    def write_snapshot(self, member):
        """Triggers a snapshot by requesting a backup, as quorate snapshot does, and waits for it. Nothing is copied."""
        with socket.socket(socket.AF_UNIX) as control:
            control.settimeout(START_SECONDS_MAX)
            control.connect(str(member.folder / 'data' / 'quorate.sock'))
            control.sendall(b'backup\n')
            outcome = next((line for line in control.makefile() if line.startswith(('ready', 'failed'))), 'no reply')
        if not outcome.startswith('ready'):
            raise OSError(f'{self.name} writes no snapshot: {outcome}')


class ZooKeeper(ZooCfgProduct):
    # A JVM needs about 25 s of load to reach its speed. Three JVMs on two cores need about twice as long.
    warm_up_factor, ensemble_warm_up_factor = 12, 100

    def __init__(self, class_path, java_options=()):
        self.name = 'ZooKeeper ' + Path(class_path).parent.name.removeprefix('zookeeper-')
        self.command = ['java', *java_options, '-cp', class_path, 'org.apache.zookeeper.server.quorum.QuorumPeerMain']
        self.class_path = class_path

    def tuned(self):
        tuned = copy.copy(self)
        tuned.command = ['java', *TUNING, '-cp', compile_java(self.class_path, 'SnapshotOnRequest'), 'SnapshotOnRequest']
        return tuned

    def writes_between_snapshots(self, znodes):
        """By default, a snapshot is due after 50,000 to 100,000 writes."""
        return 75_000

    def write_snapshot(self, member):
        """Asks SnapshotOnRequest.java for a snapshot, and waits for its end. Only a tuned ZooKeeper has that class."""
        with socket.socket(socket.AF_UNIX) as control:
            control.settimeout(START_SECONDS_MAX)
            control.connect(str(member.folder / 'snapshot.sock'))
            if not control.recv(1):
                raise OSError(f'{self.name} writes no snapshot. Its log ends with:\n{member.log.read_text()[-2000:]}')

    def smallest_heap(self, measure):
        """Tries growing heaps. Without a limit, a JVM keeps garbage for as long as the machine has memory to spare."""
        for mib in range(HEAP_STEP_MIB, HEAP_MIB_MAX + 1, HEAP_STEP_MIB):
            setting, limited = f'-Xmx{mib}m', copy.copy(self)
            limited.command = ['java', setting, '-XX:+ExitOnOutOfMemoryError', *self.command[1:]]
            try:
                return measure(limited), setting
            except subprocess.CalledProcessError:
                say(f'{self.name} does not complete the row with {setting}.')
        raise OSError(f'no heap of up to {HEAP_MIB_MAX} MiB is enough')
