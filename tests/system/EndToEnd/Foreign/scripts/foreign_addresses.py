"""A machine that binds addresses at which no connection reaches it. Runs in new network and mount namespaces.

Arguments: the command quorate.
"""
import pathlib
import subprocess
import sys
import time
import urllib.error
import urllib.request

QUORATE = sys.argv[1:]
OWN, SECONDARY, FOREIGN, BROADCAST = "198.18.0.1", "198.18.0.2", "198.18.0.3", "198.18.0.255"
servers = []


def shell(command):
    subprocess.run(command, shell=True, check=True)


def configure(name, member, lines):
    pathlib.Path(name).mkdir(exist_ok=True)
    pathlib.Path(name, "myid").write_text(f"{member}")
    pathlib.Path(f"{name}.cfg").write_text(f"dataDir={name}\npreAllocSize=4096\nquorate.peerSecret=the-secret-of-all-members\n{lines}")
    return f"{name}.cfg"


def run(*arguments):
    return subprocess.run([*QUORATE, *arguments], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120)


def wait_for(words, *arguments):
    deadline = time.monotonic() + 120
    while words not in (result := run(*arguments)).stdout:
        assert time.monotonic() < deadline, result
    return result


def readiness():
    try:
        return urllib.request.build_opener(urllib.request.ProxyHandler({})).open("http://127.0.0.1:8080/readyz").status
    except urllib.error.HTTPError as refusal:
        return refusal.status


pathlib.Path("hosts").write_text(f"{FOREIGN} both.test\n{SECONDARY} both.test\n")
shell(f"ip link set lo up && ip tuntap add wire mode tap && ip link set wire up && ip address add {OWN}/24 dev wire"
      f"&& ip address add {SECONDARY}/24 dev wire && echo 1 > /proc/sys/net/ipv4/ip_nonlocal_bind && mount --bind hosts /etc/hosts")
own, foreign = [OWN], [FOREIGN, BROADCAST, "255.255.255.255", "224.0.0.1"]
if "::1" in subprocess.check_output("ip address", shell=True, text=True):
    shell("ip address add fd00::1/64 dev lo nodad && echo 1 > /proc/sys/net/ipv6/ip_nonlocal_bind")
    own, foreign = [*own, "fd00::1"], [*foreign, "fd00::3", "fd01::3"]
LINES = "".join(f"server.{it}={OWN}:200{it}:300{it};218{it}\n" for it in (1, 2, 3))
FIRST = f"{LINES}admin.serverPort=8080\nadmin.serverAddress=127.0.0.1\nclientPortAddress="
try:
    for member, lines in enumerate([f"{FIRST}both.test", LINES, LINES], start=1):
        servers.append(subprocess.Popen(["env", "RESOLV_MULTI=on", *QUORATE, "serve", configure(f"{member}", member, lines)]))
    wait_for("problems  none", "status", "1")
    assert run("ls", "/", "--server", f"{SECONDARY}:2181", "--wait", "100").returncode == 0
    for address in foreign + own:
        configure("1", 1, FIRST + address)
        wait_for("problems  none" if address in own else f"This machine does not have the address {address}", "status", "1")
    configure("1", 1, f"{FIRST}both.test")

    shell(f"ip address del {SECONDARY}/24 dev wire")
    status = wait_for("address-lost", "status", "2")
    assert "survives  1" not in status.stdout and readiness() == 503, status
    shell(f"ip address add {SECONDARY}/24 dev wire")
    wait_for("problems  none", "status", "1")

    added = run("members", "add", f"server.3={OWN}:2003:3003;{BROADCAST}:2183", "--wait", "3", "--dir", "1")
    assert added.returncode == 1, added

    # Simulates member 2's data directory being started on member 1's machine.
    for everywhere, words in (("false", f"This machine does not have the address {FOREIGN}"),
                              ("true", f"this machine is {OWN} (server.1)")):
        lines = f"server.1={OWN}:2888:3888;2190\nserver.2={FOREIGN}:2888:3888;2190\nquorumListenOnAllIPs={everywhere}"
        assert words in (copy := run("serve", configure("copy", 2, lines))).stdout, copy
    print("VERDICT ok")
finally:
    for server in servers:
        server.kill()
        server.wait()
