import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;

/** A writer of bench/compare/roundtrips with the Java client: Writer SERVERS PATH TIMEOUT_MS */
public class Writer {
    public static void main(String[] args) throws Exception {
        ZooKeeper client = new ZooKeeper(args[0], Integer.parseInt(args[2]), event -> { });
        client.create(args[1] + "/session", new byte[0], ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.EPHEMERAL);
        for (long number = 0; ; number++) {
            try {
                client.create(args[1] + "/" + number, new byte[0], ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT);
                System.out.println(number);
            } catch (KeeperException.ConnectionLossException unknown) {
                // The write may or may not have happened.
            }
            Thread.sleep(2);
        }
    }
}
