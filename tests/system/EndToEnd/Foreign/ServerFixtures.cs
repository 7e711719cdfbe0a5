namespace Quorate.Tests.EndToEnd.Foreign;

/// <summary>A server that the tests of a class share. The first test starts it.</summary>
internal interface IServerFixture
{
    /// <summary>Returns the running server. Skips the test if the server is not installed.</summary>
    Task<ServerProcess> Server();
}

/// <summary>A fixture that provides one real ZooKeeper process, shared by all tests in a class.</summary>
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

/// <summary>A fixture that provides one Quorate process, shared by all tests in a class.</summary>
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

/// <summary>A fixture that runs the real ZooKeeper with the settings under which the protocol transcripts were recorded.</summary>
public sealed class RecordedZooKeeperFixture : ZooKeeperFixture
{
    private protected override IReadOnlyDictionary<string, string> Settings => ServerSettings.Recording;
}

/// <summary>A fixture that runs Quorate with the settings under which the ZooKeeper protocol transcripts were recorded.</summary>
public sealed class RecordedQuorateFixture : QuorateFixture
{
    private protected override IReadOnlyDictionary<string, string> Settings => ServerSettings.Recording;
}
