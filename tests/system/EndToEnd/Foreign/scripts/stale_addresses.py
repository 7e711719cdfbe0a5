"""The names of members also lead elsewhere: to a proxy without a backend, and to a former machine with an empty server.

Runs in new network and mount namespaces. Arguments: the command quorate.
"""
import contextlib
import pathlib
import re
import socket
import subprocess
import sys
import threading
import time

QUORATE = sys.argv[1:]
CURRENT, FORMER = "127.0.3.1", "127.0.3.2"
servers = {}


def start(name, member, addresses):
    """Starts a server on a machine on which the name of member 3 has some addresses."""
    pathlib.Path(name).mkdir(exist_ok=True)
    pathlib.Path(name, "myid").write_text(f"{member}")
    pathlib.Path(f"{name}.hosts").write_text(
        "::1 here.test three.test\n127.0.0.1 here.test\n" + "".join(f"{address} three.test\n" for address in addresses))
    pathlib.Path(f"{name}.cfg").write_text(
        f"dataDir={name}\npreAllocSize=4096\nquorate.peerSecret=the-secret-of-all-members\nserver.1=here.test:2001:3001;2181\n"
        "quorate.autopilot=false\n"   # otherwise the empty server replaces the real member during its restart
        "server.2=here.test:2002:3002;2182\nserver.3=three.test:2003:3003;three.test:2183\n")
    machine = ["unshare", "--mount", "sh", "-c", 'mount --bind $0 /etc/hosts && RESOLV_MULTI=on exec "$@"', f"{name}.hosts"]
    with open(f"{name}.log", "a") as log:
        servers[name] = subprocess.Popen([*machine, *QUORATE, "serve", f"{name}.cfg"], stdout=log, stderr=log)


def stop(name):
    servers[name].terminate()
    servers.pop(name).wait()


def hang_up(proxy):
    with contextlib.suppress(OSError):
        while True:
            proxy.accept()[0].close()


def wait_for(pattern):
    deadline = time.monotonic() + 120
    while not re.search(pattern, (status := subprocess.run([*QUORATE, "status", "one"], capture_output=True, text=True)).stdout):
        assert time.monotonic() < deadline, status


subprocess.run("ip link set lo up", shell=True, check=True)
# The system prefers IPv6, if it has it.
ports = (2001, 2002, 2003) if "::1" in subprocess.check_output("ip address", shell=True, text=True) else ()
proxies = [socket.create_server(("::1", port), family=socket.AF_INET6) for port in ports]
for proxy in proxies:
    threading.Thread(target=hang_up, args=[proxy], daemon=True).start()
try:
    start("one", 1, [CURRENT, FORMER])
    start("two", 2, [CURRENT, FORMER])
    start("three", 3, [CURRENT])
    wait_for("problems  none")
    for proxy in proxies:
        proxy.shutdown(socket.SHUT_RDWR)
    start("empty", 3, [FORMER])
    wait_for("that name resolves to 2 servers with this id")
    # While the real member restarts, its peers connect to the empty server instead.
    stop("three")
    wait_for("other-disk|member-misplaced")
    start("three", 3, [CURRENT])
    wait_for("member-misplaced")
    stop("empty")
    wait_for("problems  none")
    print("VERDICT ok")
finally:
    for server in servers.values():
        server.kill()
        server.wait()
    print(*(log.read_text() for log in pathlib.Path().glob("*.log")))
