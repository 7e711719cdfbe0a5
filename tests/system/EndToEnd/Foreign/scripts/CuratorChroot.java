import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryForever;
import org.apache.zookeeper.Watcher.Event.KeeperState;
import org.apache.zookeeper.ZooKeeper;

/**
 * Two Curator clients with the same connection string compete for a lock. Each line of the input is a command, and gets one line in reply.
 * The second client's session can be expired.
 */
public class CuratorChroot {
    public static void main(String[] args) throws Exception {
        var input = new BufferedReader(new InputStreamReader(System.in));
        try (var first = connect(args[0]); var second = connect(args[0])) {
            var firstLock = new InterProcessMutex(first, "/lock");
            var secondLock = new InterProcessMutex(second, "/lock");
            for (String command; (command = input.readLine()) != null; ) {
                applyConfig(first);
                applyConfig(second);
                switch (command) {
                    case "first locks" -> System.out.println(firstLock.acquire(0, TimeUnit.SECONDS));
                    case "second locks" -> System.out.println(secondLock.acquire(0, TimeUnit.SECONDS));
                    case "first unlocks" -> {
                        firstLock.release();
                        System.out.println("unlocked");
                    }
                    case "second expires" -> {
                        expire(second, args[0]);
                        System.out.println("expired");
                    }
                    case "sessions" -> System.out.println(handleOf(first).getSessionId() + " " + handleOf(second).getSessionId());
                    default -> throw new IllegalArgumentException(command);
                }
            }
        }
    }

    static CuratorFramework connect(String servers) throws Exception {
        var client = CuratorFrameworkFactory.newClient(servers, new RetryForever(100));
        client.start();
        client.blockUntilConnected();
        return client;
    }

    static ZooKeeper handleOf(CuratorFramework client) throws Exception {
        return client.getZookeeperClient().getZooKeeper();
    }

    /** Callbacks run in order. After one sync, Curator has requested /zookeeper/config. After two, it has applied it. */
    static void applyConfig(CuratorFramework client) throws Exception {
        for (int i = 0; i < 2; i++) {
            var done = new CountDownLatch(1);
            client.sync().inBackground((c, event) -> done.countDown()).forPath("/");
            done.await();
        }
    }

    /** Closes the client's session from another connection, and waits until Curator has replaced it. */
    static void expire(CuratorFramework client, String servers) throws Exception {
        var handle = handleOf(client);
        var lost = new CountDownLatch(1);
        client.getConnectionStateListenable().addListener((c, state) -> {
            if (state == ConnectionState.LOST)
                lost.countDown();
        });
        // The client may take its session back before the other connection has closed it.
        do {
            var answered = new CountDownLatch(1);
            try (var thief = new ZooKeeper(servers, handle.getSessionTimeout(), event -> {
                if (event.getState() != KeeperState.Disconnected)
                    answered.countDown();
            }, handle.getSessionId(), handle.getSessionPasswd())) {
                answered.await();
            }
        } while (!lost.await(5, TimeUnit.SECONDS));
        client.checkExists().forPath("/");
    }
}
