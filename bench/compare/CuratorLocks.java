import java.util.concurrent.atomic.AtomicLong;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryForever;

/** The loop of verbs/LockLoad.cs with Curator. The arguments: port, sessions, workers, warm-up and duration in s, and fresh keys or not. */
public class CuratorLocks {
    private static final int TIMEOUT_MS = 40_000, FIRST_LOCKS = 50;
    private static final AtomicLong keys = new AtomicLong(), locks = new AtomicLong();

    public static void main(String[] args) throws Exception {
        var clients = new CuratorFramework[Integer.parseInt(args[1])];
        for (int i = 0; i < clients.length; i++) {
            clients[i] = CuratorFrameworkFactory.newClient("127.0.0.1:" + args[0], TIMEOUT_MS, TIMEOUT_MS, new RetryForever(1));
            clients[i].start();
            clients[i].blockUntilConnected();
        }
        for (int worker = 0; worker < Integer.parseInt(args[2]); worker++) {
            var client = clients[worker % clients.length];
            new Thread(() -> work(client, Boolean.parseBoolean(args[5]))).start();
        }
        // A cold JVM can need longer than the warm-up to let all workers join, and the first releases wait behind them.
        while (locks.get() < FIRST_LOCKS) {
            Thread.sleep(100);
        }
        Thread.sleep(1000 * Long.parseLong(args[3]));
        System.out.println("measuring");
        long before = locks.get(), begun = System.nanoTime();
        Thread.sleep(1000 * Long.parseLong(args[4]));
        System.out.println((locks.get() - before) * 1e9 / (System.nanoTime() - begun));
        System.exit(0);
    }

    private static void work(CuratorFramework client, boolean hasFreshKeys) {
        try {
            while (true) {
                long key = hasFreshKeys ? keys.incrementAndGet() : 0;
                var lock = new InterProcessMutex(client, "/locks/orders/" + key);
                lock.acquire();
                lock.release();
                locks.incrementAndGet();
            }
        } catch (Exception problem) {
            problem.printStackTrace();
            System.exit(1);
        }
    }
}
