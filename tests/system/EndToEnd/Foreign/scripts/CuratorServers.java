import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.concurrent.CountDownLatch;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryForever;

/** Curator with its defaults. For each line of its input, it writes, and prints the servers that it uses. */
public class CuratorServers {
    public static void main(String[] args) throws Exception {
        var input = new BufferedReader(new InputStreamReader(System.in));
        try (var client = CuratorFrameworkFactory.newClient(args[0], new RetryForever(100))) {
            client.start();
            while (input.readLine() != null) {
                client.create().orSetData().forPath("/curator");
                // Callbacks run in order. After one sync, Curator has requested any changed config. After two, it has applied it.
                for (int i = 0; i < 2; i++) {
                    var done = new CountDownLatch(1);
                    client.sync().inBackground((c, event) -> done.countDown()).forPath("/");
                    done.await();
                }
                System.out.println(client.getZookeeperClient().getCurrentConnectionString());
            }
        }
    }
}
