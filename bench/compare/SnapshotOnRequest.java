import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import org.apache.zookeeper.server.quorum.QuorumPeerMain;

/**
 * ZooKeeper's server, which writes a snapshot for each connection to snapshot.sock beside its zoo.cfg, and then replies with one byte.
 * It calls the same method as for a periodic snapshot. ZooKeeper's own command for this needs Jetty and a login.
 */
public final class SnapshotOnRequest {
    private static final class Server extends QuorumPeerMain {
        void run(String[] args) throws Exception {
            initializeAndRun(args);
        }

        void takeSnapshot() throws IOException {
            quorumPeer.getActiveServer().takeSnapshot();
        }
    }

    private static void serve(Server server, ServerSocketChannel listener) {
        while (true) {
            try (SocketChannel caller = listener.accept()) {
                server.takeSnapshot();
                caller.write(ByteBuffer.allocate(1));
            } catch (IOException problem) {
                throw new UncheckedIOException(problem);
            }
        }
    }

    public static void main(String[] args) throws Exception {
        Path socket = Path.of(args[0]).resolveSibling("snapshot.sock");
        Files.deleteIfExists(socket);
        ServerSocketChannel listener = ServerSocketChannel.open(StandardProtocolFamily.UNIX).bind(UnixDomainSocketAddress.of(socket));
        Server server = new Server();
        Thread requests = new Thread(() -> serve(server, listener));
        requests.setDaemon(true);
        requests.start();
        server.run(args);
    }
}
