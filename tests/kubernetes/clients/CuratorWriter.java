import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryOneTime;

/** Curator with its defaults. It writes twice a second for about an hour. Each line of its output is: TIME WORD DETAILS. */
public class CuratorWriter {
    public static void main(String[] args) throws Exception {
        var client = CuratorFrameworkFactory.newClient(args[0], 15_000, 3_000, new RetryOneTime(100));
        client.getConnectionStateListenable().addListener((source, state) -> say(state.name()));
        client.start();
        for (int i = 0; i < 7200; i++) {
            try {
                say("wrote " + client.setData().forPath("/curator").getVersion());
            } catch (Exception e) {
                say("failed " + e);
            }
            Thread.sleep(500);
        }
    }

    static void say(String text) {
        System.out.println(System.currentTimeMillis() + " " + text);
    }
}
