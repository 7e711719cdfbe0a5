using Quorate.Tests.Import;

namespace Quorate.Tests.Hosts.Clients;

/// <summary>Tests recipes on paths whose sequence counter reaches int.MaxValue, against both Quorate and the real ZooKeeper.</summary>
[Slow]
public sealed class FullCounterTests
{
    private const int Several = 6;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory(Timeout = 300_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Locks_and_queues_keep_their_order_when_the_sequence_counter_overflows(bool isZooKeeper)
    {
        if (isZooKeeper)
            Tools.NeedZooKeeper();
        await using ServerProcess server =
            isZooKeeper ? new ZooKeeperProcess(ServerSettings.LongSessions) : new QuorateProcess(ServerSettings.LongSessions);
        var folder = Path.Combine(server.Folder, isZooKeeper ? "data" : "theirs");
        Directory.CreateDirectory($"{folder}/version-2");
        await File.WriteAllBytesAsync($"{folder}/version-2/snapshot.1", Snapshot(), Cancel);
        if (!isZooKeeper)
            Assert.Equal(0, (await QuorateProcess.Run(Cancel, "import", folder, "--to", server.Data, "--trust-snapshot")).Code);
        await server.Start(TestContext.Current.CancellationToken);
        await using var client = await QuorateSession.ConnectAsync(
            new QuorateOptions { ConnectionString = server.Endpoint, SessionTimeout = TimeSpan.FromSeconds(40) }, Cancel);

        await LockIsHeldInOrder(client);
        await SemaphoreKeepsItsPermits(client);
        await ItemsAreTakenInOrder(client);
    }

    private static byte[] Snapshot()
    {
        var snapshot = new SnapshotFile();
        snapshot.SystemNodes();
        snapshot.Node("/queue", czxid: 1);
        foreach (var path in (string[])["/lock", "/semaphore", "/queue/items"])
            snapshot.Node(path, czxid: 1, cversion: int.MaxValue - 1);
        return snapshot.Bytes();
    }

    /// <summary>
    /// Checks that concurrent waiters get the lock one at a time, with increasing fencing tokens. Their creates overlap while the sequence
    /// counter overflows, so ZooKeeper gives some of the lock znodes negative sequence numbers.
    /// </summary>
    private static async Task LockIsHeldInOrder(QuorateSession client)
    {
        var waiting = Enumerable.Range(0, Several).Select(_ => client.Lock("/lock").AcquireAsync(null, Cancel).AsTask()).ToList();
        var token = 0L;
        while (waiting.Count > 0)
        {
            var next = await Task.WhenAny(waiting);
            waiting.Remove(next);
            await using var lease = await next;
            Assert.True(lease.FencingToken > token);
            token = lease.FencingToken;
            Assert.Null(await client.Lock("/lock").TryAcquireAsync(default, Cancel));
            Assert.DoesNotContain(waiting, static other => other.IsCompleted);
        }
    }

    private static async Task SemaphoreKeepsItsPermits(QuorateSession client)
    {
        var semaphore = client.Semaphore("/semaphore", 3);
        var leases = await Task.WhenAll(Enumerable.Range(0, Several).Select(_ => semaphore.TryAcquireAsync(default, Cancel).AsTask()));
        Assert.Equal(3, leases.Count(static lease => lease is not null));
    }

    private static async Task ItemsAreTakenInOrder(QuorateSession client)
    {
        var queue = client.Queue("/queue");
        await Task.WhenAll(Enumerable.Range(0, Several).Select(i => queue.EnqueueAsync(new[] { (byte)i }, Cancel).AsTask()));
        for (var i = 0; i < 2 * Several; i++)
        {
            await queue.EnqueueAsync(new[] { (byte)(Several + i) }, Cancel);
            Assert.Equal([(byte)i], await queue.DequeueAsync(Cancel));
        }
    }
}
