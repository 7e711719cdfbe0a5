using System.Diagnostics;
using Quorate.Kernel.Recipes;
using Quorate.Tests.EndToEnd.Foreign;

namespace Quorate.Tests.Hosts.Clients;

/// <summary>
/// Tests that the .NET client can share a lock or election with Curator or kazoo: each side waits while the other holds it. The same tests
/// run against Quorate and ZooKeeper.
/// </summary>
public abstract class SharedQueueTests : TwoServers
{
    private protected SharedQueueTests(IServerFixture fixture)
        : base(fixture) { }

    [Theory]
    [InlineData("election", "election")]
    [InlineData("lock", "lock")]
    [InlineData("write", "write")]
    [InlineData("write", "read")]
    [InlineData("read", "write")]
    [InlineData("lock", "lock", LeaseLayout.Automatic)]
    public async Task The_client_takes_turns_with_kazoo_on_one_lock_or_election(
        string other, string ours, LeaseLayout layout = LeaseLayout.Kazoo)
    {
        Tools.NeedKazoo();
        // A kazoo reader waits for the last writer in the queue, even if that writer queued after it. To avoid a deadlock, no writer may
        // queue after a waiting kazoo reader.
        await TakeTurns(layout, ours, isFollowed: other != "read", (server, path) => new(Tools.PythonWithKazoo!)
        {
            ArgumentList = { "-B", Script.PathOf("queue_holder.py"), server, other, path },
        });
    }

    [Theory]
    [InlineData("election", "election")]
    [InlineData("lock", "lock")]
    [InlineData("write", "write")]
    [InlineData("write", "read")]
    [InlineData("read", "write")]
    [InlineData("lock", "lock", LeaseLayout.Curator)]
    public async Task The_client_takes_turns_with_Curator_on_one_lock_or_election(
        string other, string ours, LeaseLayout layout = LeaseLayout.Automatic)
    {
        Tools.NeedCurator();
        string[] jars = [$"{Tools.JarFolder}/curator-recipes.jar", $"{Tools.JarFolder}/zookeeper.jar", $"{Tools.JarFolder}/slf4j-nop.jar"];
        await TakeTurns(layout, ours, isFollowed: true, (server, path) => new(Tools.Java!)
        {
            ArgumentList = { "-XX:TieredStopAtLevel=1", "-cp", string.Join(':', jars), Script.PathOf("QueueHolder.java"), server, other,
                path },
        });
    }

    private async Task TakeTurns(LeaseLayout layout, string kind, bool isFollowed, Func<string, string, ProcessStartInfo> command)
    {
        await using var client = await QuorateSession.ConnectAsync(Options with { ConnectionString = Server }, Cancel);
        var path = "/queue-" + Guid.NewGuid().ToString("N");
        var script = Script.RunToVerdict(command(Server, path), Cancel);

        // The kazoo or Curator script holds the lock, so the .NET client must wait.
        await Until(async () => await client.ExistsAsync(path + "-held-1", Cancel) is not null, script);
        var waiting = Take(client, path, kind, layout);
        await Until(async () => await Contenders() == 2, script);
        Assert.False(waiting.IsCompleted);
        await client.CreateAsync(path + "-leave-1", cancellationToken: Cancel);
        var ours = await waiting;
        Assert.True(ours.MayAct);

        // Now the .NET client holds the lock, so the script must wait. If isFollowed is set, another .NET waiter queues after the script.
        await Until(async () => await Contenders() == 2, script);
        var next = isFollowed ? Take(client, path, kind, layout) : null;
        await Until(async () => await Contenders() == (isFollowed ? 3 : 2), script);
        Assert.Null(await client.ExistsAsync(path + "-held-2", Cancel));
        await ours.DisposeAsync();
        await Until(async () => await client.ExistsAsync(path + "-held-2", Cancel) is not null, script);
        Assert.NotEqual(true, next?.IsCompleted);
        await client.CreateAsync(path + "-leave-2", cancellationToken: Cancel);
        if (next is not null)
            await (await next).DisposeAsync();
        await script;

        async Task<int> Contenders() => (await client.GetChildrenAsync(path, Cancel)).Names.Count(static name => !LockTwin.IsTwin(name));
    }

    private static async Task<Lease> Take(QuorateSession client, string path, string kind, LeaseLayout layout)
    {
        var options = new LeaseOptions { Layout = layout };
        return kind switch
        {
            "election" => await client.Election(path, options).AcquireLeadershipAsync(Cancel),
            "lock" => await client.Lock(path, options).AcquireAsync(cancellationToken: Cancel),
            "read" => await client.ReadWriteLock(path, options).AcquireReadLockAsync(cancellationToken: Cancel),
            _ => await client.ReadWriteLock(path, options).AcquireWriteLockAsync(cancellationToken: Cancel),
        };
    }

    /// <summary>Polls until the given condition is true. Rethrows the script's exception if the script fails first.</summary>
    private static async Task Until(Func<Task<bool>> holds, Task script)
    {
        while (!await holds())
        {
            if (script.IsFaulted)
                await script;
            await Task.Delay(20, Cancel);
        }
    }
}

[Slow]
public sealed class SharedQueuesAtQuorate(QuorateFixture fixture) : SharedQueueTests(fixture), IClassFixture<QuorateFixture>;

[Slow]
public sealed class SharedQueuesAtZooKeeper(ZooKeeperFixture fixture) : SharedQueueTests(fixture), IClassFixture<ZooKeeperFixture>;
