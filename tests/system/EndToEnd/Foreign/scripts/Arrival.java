import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.ZooDefs.Ids;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.client.HostProvider;

/**
 * Measures how long the Java client takes to reach a server that serves it. It tries the servers in order until a write is
 * acknowledged. Run with `java Arrival.java SESSION_MILLISECONDS HOST:PORT,HOST:PORT,...`.
 */
public class Arrival {
    public static void main(String[] args) throws Exception {
        List<InetSocketAddress> servers = new ArrayList<>();
        for (String server : args[1].split(","))
            servers.add(new InetSocketAddress(server.split(":")[0], Integer.parseInt(server.split(":")[1])));
        long began = System.nanoTime();
        ZooKeeper client = new ZooKeeper(args[1], Integer.parseInt(args[0]), event -> { }, false, new InOrder(servers));
        for (boolean served = false; !served;) {
            try {
                client.create("/arrival-", new byte[0], Ids.OPEN_ACL_UNSAFE, CreateMode.EPHEMERAL_SEQUENTIAL);
                served = true;
            } catch (KeeperException.ConnectionLossException e) {
                Thread.sleep(10);
            }
        }
        System.out.println("served after " + (System.nanoTime() - began) / 1_000_000 + " ms\nVERDICT ok");
        System.out.flush();
        System.exit(0);
    }

    /** Keeps the order of the servers, which the library would shuffle. Like the library, it pauses after each round. */
    static class InOrder implements HostProvider {
        private final List<InetSocketAddress> servers;
        private int tried;

        InOrder(List<InetSocketAddress> servers) {
            this.servers = servers;
        }

        public int size() {
            return servers.size();
        }

        public InetSocketAddress next(long spinDelay) {
            if (tried > 0 && tried % servers.size() == 0) {
                try {
                    Thread.sleep(spinDelay);
                } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                }
            }
            return servers.get(tried++ % servers.size());
        }

        public void onConnected() {
        }

        public boolean updateServerList(Collection<InetSocketAddress> servers, InetSocketAddress current) {
            return false;
        }
    }
}
