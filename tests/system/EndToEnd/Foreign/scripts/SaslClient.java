import java.util.Collections;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Watcher.Event.KeeperState;
import org.apache.zookeeper.ZooDefs.Ids;
import org.apache.zookeeper.ZooDefs.Perms;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.client.ZKClientConfig;
import org.apache.zookeeper.data.ACL;
import org.apache.zookeeper.data.Id;
import org.apache.zookeeper.data.Stat;

/**
 * The Java client with SASL, as its JAAS file says. Run as `java SaslClient.java HOST:PORT IDENTITY`; ends with the line "VERDICT ok".
 * With the identity "nobody" the server must refuse the client.
 */
public class SaslClient {
    static final String ROOT = "/sasl-client";

    public static void main(String[] args) throws Exception {
        String identity = args[1];
        BlockingQueue<KeeperState> states = new LinkedBlockingQueue<>();
        ZooKeeper bob = new ZooKeeper(args[0], 40_000, event -> states.add(event.getState()));
        await(states, identity.equals("nobody") ? KeeperState.AuthFailed : KeeperState.SaslAuthenticated);
        if (!identity.equals("nobody"))
            permissions(bob, args[0], identity);
        System.out.println("VERDICT ok");
        System.out.flush();
        Runtime.getRuntime().halt(0);
    }

    static void permissions(ZooKeeper bob, String hosts, String identity) throws Exception {
        BlockingQueue<KeeperState> states = new LinkedBlockingQueue<>();
        ZKClientConfig plain = new ZKClientConfig();
        plain.setProperty(ZKClientConfig.ENABLE_CLIENT_SASL_KEY, "false");
        ZooKeeper nobody = new ZooKeeper(hosts, 40_000, event -> states.add(event.getState()), plain);
        await(states, KeeperState.SyncConnected);
        List<ACL> own = Collections.singletonList(new ACL(Perms.ALL, new Id("sasl", identity)));
        bob.create(ROOT, null, Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT);
        bob.create(ROOT + "/bob", null, own, CreateMode.PERSISTENT);
        bob.create(ROOT + "/own", null, Ids.CREATOR_ALL_ACL, CreateMode.PERSISTENT);
        if (!bob.getACL(ROOT + "/own", new Stat()).equals(own))
            throw new AssertionError(bob.getACL(ROOT + "/own", new Stat()));
        for (String path : new String[] {ROOT + "/bob", ROOT + "/own"}) {
            bob.getData(path, false, null);
            try {
                nobody.getData(path, false, null);
                throw new AssertionError(path);
            } catch (KeeperException.NoAuthException expected) {
                bob.delete(path, -1);
            }
        }
        bob.delete(ROOT, -1);
    }

    static void await(BlockingQueue<KeeperState> states, KeeperState awaited) throws Exception {
        for (KeeperState state; (state = states.poll(60, TimeUnit.SECONDS)) != awaited;)
            if (state == null)
                throw new AssertionError("timed out waiting for " + awaited);
    }
}
