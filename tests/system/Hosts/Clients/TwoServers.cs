using Quorate.Tests.EndToEnd.Foreign;

namespace Quorate.Tests.Hosts.Clients;

/// <summary>
/// The base class for client tests that run over TCP against both Quorate and the real ZooKeeper. Each test gets its own chroot.
/// </summary>
public abstract class TwoServers : IAsyncLifetime
{
    private readonly IServerFixture _fixture;
    private ServerProcess _server = null!;
    private string _root = "";

    private protected TwoServers(IServerFixture fixture) => _fixture = fixture;

    protected static CancellationToken Cancel => TestContext.Current.CancellationToken;

    protected string Server => _server.Endpoint;

    protected QuorateOptions Options => new()
    {
        ConnectionString = Server + _root,
        CreateChroot = true,
        // These tests do not exercise timeouts, so use generous ones that a slow machine will not hit.
        SessionTimeout = TimeSpan.FromSeconds(40),
        ConnectTimeout = TimeSpan.FromSeconds(60),
        CloseTimeout = TimeSpan.FromSeconds(60),
    };

    public async ValueTask InitializeAsync()
    {
        _server = await _fixture.Server();
        _root = "/test-" + Guid.NewGuid().ToString("N");
    }

    public ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return default;
    }

    protected QuorateConnection Connection() => new(Options);

    protected Task<QuorateSession> Connect(TimeSpan? timeout = null) =>
        QuorateSession.ConnectAsync(timeout is { } session ? Options with { SessionTimeout = session } : Options, Cancel).AsTask();
}
