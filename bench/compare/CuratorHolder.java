import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryForever;

/** Holds each lock in a session of its own, until it is killed. The arguments: servers, session timeout in ms, the paths of the locks. */
public class CuratorHolder {
    public static void main(String[] args) throws Exception {
        int timeout = Integer.parseInt(args[1]);
        for (int i = 2; i < args.length; i++) {
            var client = CuratorFrameworkFactory.newClient(args[0], timeout, timeout, new RetryForever(100));
            client.start();
            new InterProcessMutex(client, args[i]).acquire();
        }
        System.out.println("held");
        System.in.read();
        System.exit(1);
    }
}
