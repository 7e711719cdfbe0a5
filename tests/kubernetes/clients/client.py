"""What runs in the pods of clients, for an hour at most. Each line of its output is: TIME WORD DETAILS."""
import errno, logging, os, signal, socket, sys, time
from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.handlers.threading import SequentialThreadingHandler

logging.disable()
SERVERS = os.environ['ConnectionStrings__quorate']
END = time.time() + 3600


class ShortConnectTimeout(SequentialThreadingHandler):
    """By default, kazoo waits a whole session timeout for a pod that has disappeared, and loses its session."""

    def create_connection(self, *args, timeout=None, **options):
        return super().create_connection(*args, timeout=2, **options)


def say(*words):
    sys.stdout.write(' '.join(map(str, [time.time_ns() // 1_000_000, *words])) + '\n')


def connect(timeout, prepare):
    client = KazooClient(SERVERS, timeout=timeout, handler=ShortConnectTimeout(), connection_retry=dict(max_tries=-1, max_delay=0.5))
    prepare(client)
    client.start(600)
    return client


def write():
    """Writes ten times a second, in one session of 10 s."""
    client = connect(10, lambda it: it.add_listener(say))
    while time.time() < END:
        try:
            say('wrote', client.set('/kazoo', b'x').version)
        except KazooException as error:
            say('failed', type(error).__name__)
        time.sleep(0.1)


def probe(address):
    """Makes one connection attempt to a client port, and reports its result."""
    with socket.socket() as attempt:
        attempt.settimeout(5)
        say('probed', errno.errorcode.get(attempt.connect_ex((address, 2181)), 'connected'))


def hold():
    """Holds a lock in a session of 30 s, and never closes that. SIGUSR1 makes it take 400 MB; SIGUSR2 makes it deaf to SIGTERM."""
    from guide import leave_to_witness
    signal.signal(signal.SIGUSR1, lambda *_: b'x' * 400_000_000)
    signal.signal(signal.SIGUSR2, lambda *_: signal.signal(signal.SIGTERM, signal.SIG_IGN))
    client = connect(30, lambda it: leave_to_witness(it, SERVERS, '/run/quorate-sessions'))
    say('waits')
    client.Lock('/billing').acquire()
    say('holds')
    time.sleep(3600)


def job():
    """The program under "quorate lock"."""
    say('holds', os.environ['QUORATE_FENCING_TOKEN'])
    time.sleep(3600)


def crowd():
    """Keeps 54 idle sessions of 10 s."""
    for number in range(54):
        connect(10, lambda it: it.add_listener(lambda state, number=number: say(state, number)))
    say('waits')
    time.sleep(3600)


def fill(count, size):
    """Creates znodes, until the server refuses more."""
    client, made = connect(30, id), 0
    while made < int(count):
        multi = client.transaction()
        for number in range(made, made + 500):
            multi.create(f'/n{number}', os.urandom(int(size)))
        try:
            if not isinstance(multi.commit()[0], str):
                break
        except (KazooException, RuntimeError):   # Debian's kazoo does not know QuotaExceeded
            break
        made += 500
    say('filled', made)
    time.sleep(3600)


globals()[sys.argv[1]](*sys.argv[2:])
