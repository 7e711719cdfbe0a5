"""Two members and a client whose name server is slow. Runs in new network and mount namespaces. Arguments: the command quorate."""
import fcntl
import os
import select
import socket
import struct
import subprocess
import sys
import threading
import time
import urllib.request

from kazoo.client import KazooClient

QUORATE = sys.argv[1:]
# Packets to MIRROR arrive at LOCAL after a short delay, unlike on loopback. Packets to DEAD are dropped.
LOCAL, MIRROR, DEAD = "198.18.0.1", "198.18.0.2", "198.18.0.3"
TUNSETIFF, TUN_WITHOUT_HEADER = 0x400454CA, 0x1001
delay = 1.5
names = {b"two": [DEAD, MIRROR], b"web": [MIRROR]}
asked = set()


def mirror(device):
    while packet := bytearray(os.read(device, 1 << 16)):
        if packet[16:20] == socket.inet_aton(MIRROR):
            packet[12:16], packet[16:20] = packet[16:20], packet[12:16]
            threading.Timer(0.002, os.write, (device, packet)).start()


def name_server(port):
    while True:
        query, asker = port.recvfrom(512)
        question = query[12:query.index(0, 12) + 5]
        asked.add(name := question[1:1 + question[0]])
        known = names.get(name)
        addresses = known if known and question[-3] == 1 else []
        flags = 0x8180 if known else 0x8182 if b"failing" in question else 0x8183   # no error, SERVFAIL, NXDOMAIN
        reply = query[:2] + struct.pack(">HHHI", flags, 1, len(addresses), 0) + question
        for address in addresses:
            reply += struct.pack(">HHHIH", 0xC00C, 1, 1, 0, 4) + socket.inet_aton(address)
        threading.Timer(delay if known else 0, port.sendto, (reply, asker)).start()


def start(member, settings):
    os.mkdir(member)
    with open(f"{member}/myid", "w") as myid, open(f"{member}.cfg", "w") as config:
        myid.write(member)
        config.write(f"dataDir={member}\nserver.1=one.test:2001:3001;2181\nserver.2=two.test:2002:3002;2182\n"
                     f"quorate.peerSecretFile=secret\npreAllocSize=4096\n{settings}")
    with open(f"{member}.log", "w") as log:
        return subprocess.Popen([*QUORATE, "serve", f"{member}.cfg"], stdout=log, stderr=log)


def write_secret(secret):
    with open("secret.new", "w") as file:
        file.write(secret)
    os.rename("secret.new", "secret")


def log_of(member):
    with open(f"{member}.log") as log:
        return log.read()


def status_at(member):
    return subprocess.run([*QUORATE, "status", member], capture_output=True, text=True)


def reports(status, code, fact=""):
    return any(f" {code}: " in line and fact in line for line in status.stdout.splitlines())


def wait_for_listeners(port, *addresses):
    deadline, command = time.monotonic() + 120, ["ss", "-Hltn", f"sport = {port}"]
    while (found := {*subprocess.check_output(command, text=True).split()[3::5]}) != {f"{it}:{port}" for it in addresses}:
        assert time.monotonic() < deadline, found
        status_at("1")   # looks the names up


def wait_for(member, text, times=1):
    deadline = time.monotonic() + 120
    while log_of(member).count(text) < times:
        assert time.monotonic() < deadline and all(server.poll() is None for server in servers), f"no {text}"
        time.sleep(0.1)


tun = os.open("/dev/net/tun", os.O_RDWR)
fcntl.ioctl(tun, TUNSETIFF, struct.pack("16sH", b"wire", TUN_WITHOUT_HEADER))
subprocess.run(f"ip link set lo up && ip address add {LOCAL}/24 dev wire && ip link set wire up"
               "&& echo nameserver 127.0.0.1 > resolv.conf && mount --bind resolv.conf /etc/resolv.conf", shell=True, check=True)
udp = socket.socket(type=socket.SOCK_DGRAM)
udp.bind(("127.0.0.1", 53))
threading.Thread(target=mirror, args=[tun], daemon=True).start()
threading.Thread(target=name_server, args=[udp], daemon=True).start()

write_secret("the-first-of-two-secrets")
servers = [start("1", "admin.serverAddress=one.test"), start("2", "quorumListenOnAllIPs=true")]
try:
    # Member 2 cannot resolve member 1 yet. So this link comes from a slow answer whose first address is dead.
    wait_for("1", "the host one.test does not exist")
    wait_for("1", "Connected to member 2")
    wait_for("2", "Connected to member 1")
    deadline = time.monotonic() + 120
    while not reports(status := status_at("2"), "port-unavailable", "server.1: the host one.test does not exist"):
        assert time.monotonic() < deadline, status
    assert status.returncode and "admin.serverAddress=one.test" in status.stdout, status
    status = status_at("1")
    assert status.returncode and "one.test does not exist" in status.stdout, status
    # A connection attempt lasts a third of the session timeout, which is less than this DNS delay.
    delay = 4
    subprocess.run([*QUORATE, "ls", "/", "--server", "two.test:2182", "--wait", "120"], check=True)
    delay, names[b"one"] = 0, [DEAD, LOCAL]
    wait_for("1", f"Listening for other members on {LOCAL}:2001")
    wait_for("1", f"http://{LOCAL}:8080/")
    assert urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{LOCAL}:8080/livez").status == 200
    # Other members may know only one of the name's addresses, so the peer port listens on all of them.
    subprocess.run(["ip", "address", "add", second := "198.18.1.1", "dev", "lo"], check=True)
    names[b"one"] = [second, DEAD, LOCAL]
    wait_for_listeners(2001, second, LOCAL)
    for address in (second, LOCAL):
        with socket.create_connection((address, 2001), 120) as stranger:
            stranger.sendall(b"stranger")
            wait_for("1", f"{address}:{stranger.getsockname()[1]}")
    open_to_all = ["--dataDir", "open", "--quorate.peerInsecure", "true"]
    with open("open.log", "w") as log:
        line = {"QUORATE_SERVER_1": "one.test:2008:3008;2186", "QUORATE_SERVER_2": f"{DEAD}:2008:3008;2186"}
        os.mkdir("open")
        with open("open/myid", "w") as myid:
            myid.write("1")
        servers.append(subprocess.Popen([*QUORATE, "serve", *open_to_all], env=os.environ | line, stdout=log, stderr=log))
    wait_for("open", "Listening for other members")
    wait_for_listeners(2008, chosen := second if f"members on {second}" in log_of("open") else LOCAL)
    names[b"one"] = [LOCAL if chosen == second else second, chosen]
    for _ in range(3):
        status_at("open")
    assert log_of("open").count("Listening for other members") == 1, log_of("open")
    names[b"one"] = [DEAD, LOCAL]
    wait_for_listeners(2001, LOCAL)
    # One name resolves to servers that accept connections but open no session. The client tries each before it repeats one.
    frozen = [socket.create_server((f"127.0.2.{i}", 2190)) for i in range(1, 9)]
    names[b"all"] = [port.getsockname()[0] for port in frozen]
    asking = subprocess.Popen([*QUORATE, "ls", "/", "--server", "all.test:2190", "--wait", "120"])
    try:
        reached = []
        while len(reached) < len(frozen):
            reached += select.select(frozen, [], [], 120)[0][:1] or [None]
            assert reached[-1] and reached[-1] not in reached[:-1], reached
            reached[-1].accept()[0].close()
    finally:
        asking.kill()
        asking.wait()
    # Changing the secret forces a reconnect while neither member's name resolves.
    known, links = {name: names.pop(name) for name in (b"one", b"two")}, log_of("1").count("Connected to member 2")
    write_secret("the-second-of-two-secrets")
    wait_for("1", "Connected to member 2", links + 1)
    names.update(known)
    add = [*QUORATE, "members", "add", "server.3=failing.test:2003:3003;2183", "--wait", "0", "--dir", "2"]
    deadline = time.monotonic() + 120
    while "no name server responded for failing.test" not in (added := subprocess.run(add, capture_output=True, text=True)).stderr:
        assert time.monotonic() < deadline, added
    alone = subprocess.run([*QUORATE, "serve", "--clientPortAddress", "failing.test"], capture_output=True, text=True)
    assert "no name server responded for failing.test" in alone.stderr, alone
    # A health check times out after 2 s, before DNS answers. The client also resolves its spare servers in advance.
    delay, spares = 3, {f"spare{i}".encode() for i in range(8)}
    addresses = ",".join(["127.0.0.1:2182", *(f"{spare.decode()}.test" for spare in spares)])
    client = KazooClient("127.0.0.1:2182")
    client.start(120)
    with socket.create_server((LOCAL, 8000)):
        register = subprocess.Popen(
            [*QUORATE, "register", "web", "http://web.test:8000", "--server", addresses, "--drain", "0", "--", "sleep", "300"])
        try:
            deadline = time.monotonic() + 120
            while not ((listed := client.retry(client.exists, "/services/web")) and spares <= asked):
                assert time.monotonic() < deadline, (listed, asked)
                time.sleep(0.1)
        finally:
            register.terminate()
            register.wait()
    # The resolver waits 5 s for the first name server, before it asks the second.
    delay = 0
    with open("resolv.conf", "w") as resolvers:
        resolvers.write(f"nameserver {DEAD}\nnameserver 127.0.0.1\n")
    subprocess.run([*QUORATE, "ls", "/", "--server", "two.test:2182", "--wait", "120"], check=True)
    socket.sethostname("one.test")   # the machine's own name takes a separate lookup path
    added = "\nadmin.serverPort=8091\nadmin.serverAddress=one.test\nclientPortAddress=one.test\n"
    with open("1.cfg", "a") as config:
        config.write(added)
    deadline = time.monotonic() + 120
    while reports(status := status_at("1"), "restart-unchecked") or status.returncode == 2:
        assert time.monotonic() < deadline, status
    os.truncate("1.cfg", os.path.getsize("1.cfg") - len(added))
    with open("resolv.conf", "w") as resolvers:
        resolvers.write("nameserver 127.0.0.1\n")
    # As on Debian, the machine's own name resolves to a loopback address.
    servers[1].kill()
    servers[1].wait()
    names[b"debian"] = ["127.0.1.1"]
    with open("2.log", "a") as log:
        servers[1] = subprocess.Popen([*QUORATE, "serve", "2.cfg", "--admin.serverAddress", "debian.test"], stdout=log, stderr=log)
    deadline = time.monotonic() + 120
    while not reports(status := status_at("2"), "loopback-name", "debian.test:8080"):
        assert time.monotonic() < deadline, status
    with open("1.cfg", "a") as config:
        config.write("\nadmin.serverAddress=debian.test\n")
    status = status_at("1")
    assert reports(status, "restart-would-fail", "debian.test:8080"), status
    os.truncate("1.cfg", os.path.getsize("1.cfg") - len("admin.serverAddress=debian.test\n"))
    # .NET resolves the machine's own name to all interface addresses. Even a single server must wait for its real DNS record.
    socket.sethostname("self.test")
    names[b"self"] = [DEAD]
    with open("single.log", "w") as log:
        line = {"QUORATE_SERVER_1": "self.test:2009:3009;self.test:2189"}
        servers.append(subprocess.Popen([*QUORATE, "serve", "--dataDir", "single"], env=os.environ | line, stdout=log, stderr=log))
    wait_for("single", "This machine does not have the address self.test")
    names[b"self"] = [LOCAL]
    subprocess.run([*QUORATE, "ls", "/", "--server", f"{LOCAL}:2189", "--wait", "120"], check=True)
    # A DNS change does not affect the bound socket, but it would affect a restart.
    for addresses in ([DEAD], [LOCAL], ["127.0.1.1"], [LOCAL], ["0.0.0.0"], [LOCAL]):
        names[b"self"] = addresses
        deadline = time.monotonic() + 120
        while reports(status := status_at("single"), "address-lost", "self.test:2189") == (addresses == [LOCAL]):
            assert time.monotonic() < deadline, status
    # A name with both kinds of addresses is served on IPv4, as by ZooKeeper.
    with open("hosts", "w") as hosts:
        hosts.write("::1 localhost both.test\n127.0.0.1 localhost both.test\n")
    subprocess.run(["mount", "--bind", "hosts", "/etc/hosts"], check=True)
    with open("both.log", "w") as log:
        both = ["--dataDir", "both", "--clientPortAddress", "both.test", "--clientPort", "2187"]
        servers.append(subprocess.Popen([*QUORATE, "serve", *both], stdout=log, stderr=log))
    wait_for("both", "for clients on 127.0.0.1:2187")
    # Simulates a pod whose name initially resolves to loopback.
    names[b"early"] = ["127.0.0.1"]
    with open("early.log", "w") as log:
        early = ["--dataDir", "early", "--clientPortAddress", "early.test", "--clientPort", "2188"]
        servers.append(subprocess.Popen([*QUORATE, "serve", *early], stdout=log, stderr=log))
    wait_for("early", "for clients on 127.0.0.1:2188")
    names[b"early"] = [LOCAL]
    subprocess.run([*QUORATE, "ls", "/", "--server", f"{LOCAL}:2188", "--wait", "120"], check=True)
    # Simulates two pods that have swapped IP addresses.
    delay, names[b"four"], names[b"five"] = 3, [DEAD], [LOCAL]
    os.mkdir("4")
    with open("4/myid", "w") as myid, open("4.cfg", "w") as config:
        myid.write("4")
        config.write("dataDir=4\nserver.4=four.test:2004:3004;2184\nserver.5=five.test:2004:3004;2184\n"
                     "quorate.peerSecretFile=secret\nquorumListenOnAllIPs=true\n")
    with open("4.log", "w") as log:
        servers.append(subprocess.Popen([*QUORATE, "serve", "4.cfg"], stdout=log, stderr=log))
    wait_for("4", "this machine is five.test (server.5)")
    assert "still starting" in (status := status_at("4")).stderr, status
    delay, names[b"four"] = 0, None   # deleting a pod removes its DNS record
    for _ in range(3):
        asked.discard(b"five")
        while b"five" not in asked:
            time.sleep(0.1)
    assert "Listening" not in log_of("4"), log_of("4")
    names[b"four"], names[b"five"] = [LOCAL], [DEAD]
    wait_for("4", "Listening for clients")
    # The name of one awaited member does not exist, and the name server fails for the name of the other.
    os.mkdir("6")
    with open("6/myid", "w") as myid, open("6.cfg", "w") as config, open("6.log", "w") as log:
        print("6", file=myid, flush=True)
        print(f"dataDir=6\nserver.6={LOCAL}:2006:3006;2196\nserver.7=unknown.test:2006:3006\nserver.8=failing.test:2006:3006\n"
              "quorate.peerSecretFile=secret", file=config, flush=True)
        servers.append(subprocess.Popen([*QUORATE, "serve", "6.cfg"], stdout=log, stderr=log))
    deadline = time.monotonic() + 120
    while not (reports(status := status_at("6"), "name-unknown") and reports(status, "name-server-silent")):
        assert time.monotonic() < deadline, status
    # The restart check needs no DNS lookup for unchanged server lines.
    delay = 11
    assert "problem" in (status := status_at("4")).stdout and not reports(status, "restart-unchecked"), status
    delay = 0
    subprocess.run(["ip", "address", "del", f"{LOCAL}/24", "dev", "wire"], check=True)
    status = status_at("1")
    assert reports(status, "address-lost", LOCAL), status
    # DNS often keeps the former address for a while.
    names[b"early"] = [LOCAL, moved := "198.18.0.4"]
    subprocess.run(["ip", "address", "add", f"{moved}/24", "dev", "wire"], check=True)
    subprocess.run([*QUORATE, "ls", "/", "--server", f"{moved}:2188", "--wait", "120"], check=True)
    print("VERDICT ok")
finally:
    for server in servers:
        server.kill()
        server.wait()
    print(log_of("1"), log_of("2"))
