import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.client.ConnectStringParser;
import org.apache.zookeeper.client.HostProvider;
import org.apache.zookeeper.client.StaticHostProvider;

/**
 * A client that writes at a fixed rate, whether or not earlier writes have been answered. It replaces its session if that expires.
 *
 * <p>SteadyWriter TIMEOUT_MS WRITES_PER_SECOND SERVERS... runs one writer for each connect string, which starts on the first server of
 * that string. The writers share the rate, and run until they are killed. Each line of output is "EVENT WRITER DUE NOW", where the event
 * is sent, acknowledged or expired. Times are nanoseconds of the machine's monotonic clock.
 */
public final class SteadyWriter {
    private static final byte[] SMALL_VALUE = new byte[100];
    // An MTU black hole only affects full-sized packets. The interval is a prime, so that all writers get their turn.
    private static final byte[] LARGE_VALUE = new byte[4000];
    private static final int LARGE_VALUE_INTERVAL = 23;

    private final int number;
    private final String path;
    private final String servers;
    private final int timeoutMs;
    private ZooKeeper client;

    private SteadyWriter(int number, String servers, int timeoutMs) throws Exception {
        this.number = number;
        this.servers = servers;
        this.timeoutMs = timeoutMs;
        client = new ZooKeeper(servers, timeoutMs, event -> { }, false, startingWithFirst(servers));
        // This throws if the first server does not answer, so a writer cannot start on another one unnoticed.
        path = client.create("/writer" + number, SMALL_VALUE, ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT);
    }

    /** Returns the client's usual shuffled ring of servers, rotated so that the first server of the connect string comes next. */
    private static HostProvider startingWithFirst(String servers) {
        List<InetSocketAddress> addresses = new ConnectStringParser(servers).getServerAddresses();
        HostProvider ring = new StaticHostProvider(addresses);
        InetSocketAddress current = ring.next(0);
        while (current.getPort() != addresses.get(0).getPort())
            current = ring.next(0);
        for (int i = 1; i < ring.size(); i++)
            ring.next(0);
        ring.onConnected(); // Otherwise the client might back off, as after a full round of failed attempts.
        return ring;
    }

    private void write(byte[] value, long due) throws IOException {
        if (!client.getState().isAlive()) {
            print("expired", due);
            client = new ZooKeeper(servers, timeoutMs, event -> { });
        }
        print("sent", due);
        client.setData(path, value, -1, (code, znode, context, stat) -> {
            if (code == KeeperException.Code.OK.intValue())
                print("acknowledged", due);
        }, null);
    }

    private void print(String event, long due) {
        System.out.println(event + " " + number + " " + due + " " + System.nanoTime());
    }

    public static void main(String[] args) throws Exception {
        int timeoutMs = Integer.parseInt(args[0]);
        long intervalNanos = TimeUnit.SECONDS.toNanos(1) / Integer.parseInt(args[1]);
        List<SteadyWriter> writers = new ArrayList<>();
        for (String servers : List.of(args).subList(2, args.length))
            writers.add(new SteadyWriter(writers.size(), servers, timeoutMs));

        long start = System.nanoTime();
        for (int count = 0; ; count++) {
            long due = start + count * intervalNanos;
            TimeUnit.NANOSECONDS.sleep(due - System.nanoTime());
            byte[] value = count % LARGE_VALUE_INTERVAL == 0 ? LARGE_VALUE : SMALL_VALUE;
            writers.get(count % writers.size()).write(value, due);
        }
    }
}
