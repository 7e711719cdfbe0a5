import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.barriers.DistributedDoubleBarrier;
import org.apache.curator.framework.recipes.cache.TreeCache;
import org.apache.curator.framework.recipes.cache.TreeCacheEvent;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.queue.SimpleDistributedQueue;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.BoundedExponentialBackoffRetry;
import org.apache.curator.retry.RetryForever;
import org.apache.curator.x.discovery.ServiceCache;
import org.apache.curator.x.discovery.ServiceDiscovery;
import org.apache.curator.x.discovery.ServiceDiscoveryBuilder;
import org.apache.curator.x.discovery.details.ServiceCacheListener;

/**
 * The work of RecipeLoads.cs and DiscoveryLoads.cs with Curator. The argument is the server's address. Each load takes three lines of
 * input, and answers each: "NAME PATH SIZE" prepares it, "run" runs it and prints its number of units, and "close" cleans up.
 */
@SuppressWarnings("deprecation") // CuratorCache, which replaces TreeCache, cannot list the children of a znode
public final class CuratorLoads {
    private static final int TIMEOUT_MS = 40_000, CHANGES = 400, DEQUEUES = 200, CONSUMERS = 12, SESSIONS = 10, HANDOVERS = 1000;
    private static final int WALKED_ZNODES = 500_000;
    private static final ExecutorService THREADS = Executors.newCachedThreadPool();

    private final List<CuratorFramework> clients = new ArrayList<>();
    private final String address, path;
    private final int size;

    private interface Worker {
        int run(CuratorFramework client) throws Exception;
    }

    private CuratorLoads(String address, String path, int size) {
        this.address = address;
        this.path = path;
        this.size = size;
    }

    public static void main(String[] args) {
        try (BufferedReader input = new BufferedReader(new InputStreamReader(System.in))) {
            for (String line = input.readLine(); line != null; line = input.readLine()) {
                String[] words = line.split(" ");
                CuratorLoads loads = new CuratorLoads(args[0], words[1], Integer.parseInt(words[2]));
                Callable<Integer> load = loads.prepare(words[0]);
                System.out.println("ready");
                input.readLine();
                System.out.println(load.call());
                input.readLine();
                loads.close();
                System.out.println("closed");
            }
        } catch (Exception problem) {
            problem.printStackTrace();
            System.exit(1);
        }
        System.exit(0);
    }

    /** Closes the clients concurrently, because each takes a tenth of a second. */
    private void close() throws InterruptedException {
        THREADS.invokeAll(clients.stream().map(client -> Executors.callable(client::close)).toList());
    }

    private Callable<Integer> prepare(String name) throws Exception {
        return switch (name) {
            case "change" -> change();
            case "counter" -> workers(size, 1, this::add);
            case "counter-clients" -> workers(size, size, this::add);
            case "dequeue" -> workers(1, 1, client -> dequeue(client, DEQUEUES));
            case "consumers" -> workers(CONSUMERS, CONSUMERS, client -> dequeue(client, size));
            case "lock" -> workers(size, SESSIONS, this::lock);
            case "barrier" -> workers(size, SESSIONS, this::enterAndLeave);
            case "cache" -> workers(1, 1, client -> count(load(client), path));
            case "walk" -> walk();
            default -> throw new IllegalArgumentException(name);
        };
    }

    private int add(CuratorFramework client) throws Exception {
        DistributedAtomicLong counter = new DistributedAtomicLong(client, path, new BoundedExponentialBackoffRetry(10, 1000, 29));
        return counter.increment().succeeded() ? 1 : add(client);
    }

    private int dequeue(CuratorFramework client, int most) throws Exception {
        SimpleDistributedQueue queue = new SimpleDistributedQueue(client, path);
        int taken = 0;
        while (taken < most && queue.poll() != null) {
            taken++;
        }
        return taken;
    }

    private int lock(CuratorFramework client) throws Exception {
        for (int i = 0; i < HANDOVERS / size; i++) {
            InterProcessMutex lock = new InterProcessMutex(client, path);
            lock.acquire();
            lock.release();
        }
        return HANDOVERS / size;
    }

    private int enterAndLeave(CuratorFramework client) throws Exception {
        DistributedDoubleBarrier barrier = new DistributedDoubleBarrier(client, path, size);
        barrier.enter();
        barrier.leave();
        return 1;
    }

    private TreeCache load(CuratorFramework client) throws Exception {
        TreeCache cache = new TreeCache(client, path);
        Semaphore loaded = new Semaphore(0);
        cache.getListenable().addListener((ignored, event) -> loaded.release(event.getType() == TreeCacheEvent.Type.INITIALIZED ? 1 : 0));
        cache.start();
        loaded.acquire();
        return cache;
    }

    private Callable<Integer> walk() throws Exception {
        TreeCache cache = load(connect());
        return () -> {
            int walked = 0;
            for (int i = 0; i < WALKED_ZNODES / size; i++) {
                walked += count(cache, path);
            }
            return walked;
        };
    }

    private static int count(TreeCache cache, String parent) {
        int count = 1;
        for (String child : cache.getCurrentChildren(parent).keySet()) {
            count += count(cache, parent + "/" + child);
        }
        return count;
    }

    private Callable<Integer> change() throws Exception {
        CuratorFramework writer = connect();
        ServiceDiscovery<Void> discovery = ServiceDiscoveryBuilder.builder(Void.class).client(connect()).basePath("/services").build();
        discovery.start();
        ServiceCache<Void> cache = discovery.serviceCacheBuilder().name(path.substring("/services/".length())).build();
        Semaphore changed = new Semaphore(0);
        cache.addListener(new ServiceCacheListener() {
            @Override
            public void cacheChanged() {
                changed.release();
            }

            @Override
            public void stateChanged(CuratorFramework client, ConnectionState state) {
            }
        });
        cache.start();
        String template = new String(writer.getData().forPath(path + "/0"));
        return () -> {
            for (int number = size; number < size + CHANGES / 2; number++) {
                writer.create().forPath(path + "/" + number, template.replace("\"0\"", "\"" + number + "\"").getBytes());
                awaitCount(cache, changed, size + 1);
                writer.delete().forPath(path + "/" + number);
                awaitCount(cache, changed, size);
            }
            return CHANGES;
        };
    }

    private static void awaitCount(ServiceCache<Void> cache, Semaphore changed, int count) throws InterruptedException {
        do {
            changed.acquire();
        } while (cache.getInstances().size() != count);
    }

    /** Returns a load that runs a thread for each worker, and adds up their units. */
    private Callable<Integer> workers(int count, int sessions, Worker worker) throws Exception {
        List<Callable<Integer>> tasks = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            CuratorFramework client = i < sessions ? connect() : clients.get(i % sessions);
            tasks.add(() -> worker.run(client));
        }
        return () -> {
            int units = 0;
            for (Future<Integer> result : THREADS.invokeAll(tasks)) {
                units += result.get();
            }
            return units;
        };
    }

    private CuratorFramework connect() throws InterruptedException {
        CuratorFramework client = CuratorFrameworkFactory.newClient(address, TIMEOUT_MS, TIMEOUT_MS, new RetryForever(1));
        clients.add(client);
        client.start();
        client.blockUntilConnected();
        return client;
    }
}
