import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.retry.ExponentialBackoffRetry;

/** Curator's LeaderLatch, which is asked before each piece of work. */
public class Latch {
    public static void main(String[] args) throws Exception {
        var client = CuratorFrameworkFactory.newClient(args[0], new ExponentialBackoffRetry(1000, 3));
        client.start();
        var latch = new LeaderLatch(client, "/billing");
        latch.start();
        while (true) {
            if (latch.hasLeadership())
                System.out.println("billing a customer");
            Thread.sleep(300);
        }
    }
}
