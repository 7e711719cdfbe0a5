namespace Quorate.Tests.EndToEnd.Foreign;

/// <summary>A server that the tests of a class share. The first test starts it.</summary>
internal interface IServerFixture
{
    /// <summary>Returns the running server. Skips the test if the server is not installed.</summary>
    Task<ServerProcess> Server();
}

/// <summary>The real ZooKeeper for a class of tests.</summary>
public class ZooKeeperFixture : IServerFixture, IAsyncDisposable
{
    private ZooKeeperProcess? _server;

    private protected virtual IReadOnlyDictionary<string, string> Settings => ServerSettings.LongSessions;

    /// <summary>Returns a server that is not started yet. Skips the test if the server is not installed.</summary>
    private protected virtual ZooKeeperProcess Create()
    {
        Tools.NeedZooKeeper();
        return new(Settings);
    }

    async Task<ServerProcess> IServerFixture.Server()
    {
        if (_server is not null)
            return _server;
        _server = Create();
        await _server.Start(TestContext.Current.CancellationToken);
        return _server;
    }

    public async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        if (_server is not null)
            await _server.DisposeAsync();
    }
}

/// <summary>Quorate in a separate process, for a class of tests.</summary>
public class QuorateFixture : IServerFixture, IAsyncDisposable
{
    private QuorateProcess? _server;

    private protected virtual IReadOnlyDictionary<string, string> Settings => ServerSettings.LongSessions;

    async Task<ServerProcess> IServerFixture.Server()
    {
        if (_server is not null)
            return _server;
        _server = new(Settings);
        await _server.Start(TestContext.Current.CancellationToken);
        return _server;
    }

    public async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        if (_server is not null)
            await _server.DisposeAsync();
    }
}

/// <summary>Apache's ZooKeeper 3.9.4, configured so that only requests of clients change its state.</summary>
public sealed class UndisturbedZooKeeperFixture : ZooKeeperFixture
{
    private protected override ZooKeeperProcess Create()
    {
        Tools.NeedZooKeeper39();
        return new(ServerSettings.Undisturbed) { ClassPath = Path.Combine(Tools.ZooKeeper39Folder, "*") };
    }
}

/// <summary>Quorate in a separate process, configured so that only requests of clients change its state.</summary>
public sealed class UndisturbedQuorateFixture : QuorateFixture
{
    private protected override IReadOnlyDictionary<string, string> Settings => ServerSettings.Undisturbed;
}

/// <summary>The real ZooKeeper with the configuration of the recorded transcripts.</summary>
public sealed class RecordedZooKeeperFixture : ZooKeeperFixture
{
    private protected override IReadOnlyDictionary<string, string> Settings => ServerSettings.Recording;
}

/// <summary>Quorate in a separate process, with the configuration of the recorded transcripts.</summary>
public sealed class RecordedQuorateFixture : QuorateFixture
{
    private protected override IReadOnlyDictionary<string, string> Settings => ServerSettings.Recording;
}
