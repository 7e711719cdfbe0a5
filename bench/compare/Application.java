import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.WatchedEvent;
import org.apache.zookeeper.Watcher.Event.KeeperState;
import org.apache.zookeeper.ZooKeeper;

/**
 * A session of Apache's Java client that reads and writes in turn, and repeats a request after a lost connection.
 *
 * <p>Application PATH SESSIONS PORT... prints "ready", and runs until standard input ends. It then prints a line for each session: the
 * failed requests, the disconnects, and the longest time in microseconds from the first attempt of a request to its reply.
 */
public final class Application extends Thread {
    private static final int SESSION_TIMEOUT_MS = 30_000, PAUSE_MS = 30, WARM_UP_MS = 1500;
    private static volatile boolean isMeasuring, isOver;

    private final String path;
    private final CountDownLatch connected = new CountDownLatch(1);
    private final AtomicInteger disconnects = new AtomicInteger();
    private final Client client;
    private int failures;
    private long longestNanos;

    /** Apache's client, extended to expose the port of the member that it connected to. */
    private final class Client extends ZooKeeper {
        Client(String servers) throws Exception {
            super(servers, SESSION_TIMEOUT_MS, Application.this::stateChanged);
        }

        int port() {
            return ((InetSocketAddress) testableRemoteSocketAddress()).getPort();
        }
    }

    private Application(String path, String servers) throws Exception {
        this.path = path;
        client = new Client(servers);
        connected.await();
    }

    /** Opens sessions until the client happens to choose the given member, so that each member has the same number of sessions. */
    private static Application connectAt(int port, String path, String servers) throws Exception {
        while (true) {
            Application session = new Application(path, servers);
            if (session.client.port() == port)
                return session;
            session.closeInBackground();
        }
    }

    /** Closing takes the client 100 ms. */
    private void closeInBackground() {
        new Thread(() -> {
            try {
                client.close();
            } catch (InterruptedException unexpected) {
                throw new IllegalStateException(unexpected);
            }
        }).start();
    }

    private void stateChanged(WatchedEvent event) {
        if (event.getState() == KeeperState.SyncConnected)
            connected.countDown();
        else if (event.getState() == KeeperState.Disconnected)
            disconnects.incrementAndGet();
    }

    private void callUntilAnswered(boolean isWrite) throws KeeperException, InterruptedException {
        while (true) {
            try {
                if (isWrite)
                    client.setData(path, new byte[100], -1);
                else
                    client.getData(path, false, null);
                return;
            } catch (KeeperException.ConnectionLossException lost) {
                failures++;
            }
        }
    }

    @Override
    public void run() {
        try {
            for (boolean isWrite = false; !isOver; isWrite = !isWrite) {
                long start = System.nanoTime();
                callUntilAnswered(isWrite);
                if (isMeasuring)
                    longestNanos = Math.max(longestNanos, System.nanoTime() - start);
                Thread.sleep(PAUSE_MS);
            }
        } catch (KeeperException | InterruptedException problem) {
            problem.printStackTrace();
            System.exit(1);
        }
    }

    public static void main(String[] args) throws Exception {
        List<String> ports = List.of(args).subList(2, args.length);
        String servers = "127.0.0.1:" + String.join(",127.0.0.1:", ports);
        List<Application> sessions = new ArrayList<>();
        for (int i = 0; i < Integer.parseInt(args[1]); i++)
            sessions.add(connectAt(Integer.parseInt(ports.get(i % ports.size())), args[0], servers));
        sessions.forEach(Thread::start);
        Thread.sleep(WARM_UP_MS);
        isMeasuring = true;
        System.out.println("ready");
        System.in.readAllBytes();
        isOver = true;
        for (Application session : sessions) {
            session.join();
            System.out.println(session.failures + " " + session.disconnects + " " + session.longestNanos / 1000);
            session.closeInBackground();
        }
    }
}
