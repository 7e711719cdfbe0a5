"""Starts Quorate, ZooKeeper and etcd on 127.0.0.1. Each has its default settings, and flushes a write before its reply."""
import http.client
import platform
import re
import shutil
import socket
import subprocess
import sys
import time
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
OUT = ROOT / 'artifacts' / 'compare'
START_SECONDS_MAX = 120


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


class Member:
    """A server process with its folder and its port for clients."""

    def __init__(self, product, folder, port, command):
        self.product, self.log, self.port, self.command = product, folder / 'log', port, command
        self.process = None

    def start(self):
        with socket.socket() as probe:
            if probe.connect_ex(('127.0.0.1', self.port)) == 0:
                raise OSError(f'port {self.port} is in use. Choose other ports with --port.')
        with self.log.open('a') as log:
            self.process = subprocess.Popen(self.command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def wait_until_serving(self):
        """Returns the mode: leader, follower or standalone."""
        deadline = time.monotonic() + START_SECONDS_MAX
        while self.process.poll() is None and time.monotonic() < deadline:
            try:
                if mode := self.product.mode(self):
                    return mode
            except OSError:
                pass  # The port is not open yet.
            time.sleep(0.1)
        raise OSError(f'{self.product.name} does not serve on port {self.port}. Its log ends with:\n{self.log.read_text()[-2000:]}')

    def resident_mib(self):
        return int(re.search(r'VmRSS:\s*(\d+)', Path(f'/proc/{self.process.pid}/status').read_text())[1]) / 1024


class ZooCfgProduct:
    """A server that reads a zoo.cfg. Quorate and ZooKeeper get the same one."""
    protocol = 'zookeeper'

    def members(self, folder, port, size):
        """Prepares an ensemble that uses up to nine ports."""
        peers = [f'server.{i + 1}=127.0.0.1:{port + 3 + i}:{port + 6 + i}' for i in range(size) if size > 1]
        members = []
        for i in range(size):
            home = folder.resolve() / f'member-{i + 1}'
            (home / 'data').mkdir(parents=True)
            if peers:
                (home / 'data' / 'myid').write_text(f'{i + 1}\n')
            (home / 'zoo.cfg').write_text('\n'.join([
                f'dataDir={home / "data"}', f'clientPort={port + i}', 'clientPortAddress=127.0.0.1', 'maxClientCnxns=0',
                'tickTime=2000', 'initLimit=10', 'syncLimit=5', 'admin.enableServer=false', *peers, '']))
            members.append(Member(self, home, port + i, [*self.command, home / 'zoo.cfg']))
        return members

    def mode(self, member):
        with socket.create_connection(('127.0.0.1', member.port), timeout=2) as connection:
            connection.sendall(b'srvr')
            found = re.search(r'Mode: (leader|follower|standalone)', connection.makefile().read())
            return found and found[1]

    def settle(self, member):
        """Nothing is left to do after writes."""


class Quorate(ZooCfgProduct):
    name = 'Quorate'
    warm_up_factor = 1

    def __init__(self, binary):
        self.command = [binary.resolve(), 'serve']


class ZooKeeper(ZooCfgProduct):
    warm_up_factor = 5  # A JVM needs about 25 s of load to reach its speed.

    def __init__(self, class_path):
        self.name = 'ZooKeeper ' + Path(class_path).parent.name.removeprefix('zookeeper-')
        self.command = ['java', '-cp', class_path, 'org.apache.zookeeper.server.quorum.QuorumPeerMain']


class Etcd:
    protocol = 'etcd'
    warm_up_factor = 1

    def __init__(self):
        self.name = 'etcd ' + re.search(r'Version: (\S+)', subprocess.check_output(['etcd', '--version'], text=True))[1]

    def members(self, folder, port, size):
        assert size == 1
        folder.mkdir()
        clients, peers = f'http://127.0.0.1:{port}', f'http://127.0.0.1:{port + 1}'
        return [Member(self, folder, port, [
            'etcd', f'--data-dir={folder / "data"}', '--logger=zap', '--log-level=error', f'--listen-client-urls={clients}',
            f'--advertise-client-urls={clients}', f'--listen-peer-urls={peers}', f'--initial-advertise-peer-urls={peers}',
            f'--initial-cluster=default={peers}'])]

    def mode(self, member):
        return 'standalone' if self._succeeds(member, 'GET', '/health') else None

    def settle(self, member):
        """After many puts, etcd 3.4 reads at a third of its rate until it commits something else. A lease is such a commit."""
        time.sleep(0.2)
        if not self._succeeds(member, 'POST', '/v3/lease/grant', '{"TTL": 3600}'):
            raise OSError(f'etcd grants no lease on port {member.port}')

    @staticmethod
    def _succeeds(member, *request):
        connection = http.client.HTTPConnection('127.0.0.1', member.port, timeout=30)
        try:
            connection.request(*request)
            return connection.getresponse().status == 200
        finally:
            connection.close()
