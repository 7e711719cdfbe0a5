import java.io.*;
import org.apache.hadoop.ha.ActiveStandbyElector;
import org.apache.hadoop.util.ZKUtil;
import org.apache.zookeeper.server.auth.DigestAuthenticationProvider;

/** A node that takes part in Hadoop's election. Arguments: the ensemble, its name, and a file to which all nodes append their states. */
public record HadoopElector(String name, PrintStream states) implements ActiveStandbyElector.ActiveStandbyElectorCallback {
    public static void main(String[] arguments) throws Exception {
        var node = new HadoopElector(arguments[1], new PrintStream(new FileOutputStream(arguments[2], true)));
        var acl = ZKUtil.parseACLs("digest:" + DigestAuthenticationProvider.generateDigest("zkfc:secret") + ":rwcda");
        var elector = new ActiveStandbyElector(
            arguments[0], 20000, "/hadoop-ha/numbers", acl, ZKUtil.parseAuth("digest:zkfc:secret"), node, 3, null);
        elector.ensureParentZNode();
        elector.joinElection(node.name.getBytes());
        Thread.currentThread().join();
    }

    public void becomeActive() { say("active"); }

    public void becomeStandby() { say("standby"); }

    public void enterNeutralMode() { say("neutral"); }

    public void fenceOldActive(byte[] former) { say("fences " + new String(former)); }

    public void notifyFatalError(String error) {
        say("failed: " + error);
        System.exit(1);
    }

    private void say(String state) { states.print(name + " " + state + "\n"); }
}
