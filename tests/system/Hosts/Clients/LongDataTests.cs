using Quorate.Hosts.Memory;
using Quorate.Kernel;

namespace Quorate.Tests.Hosts.Clients;

/// <summary>Tests how the client fails when a request exceeds the servers' jute.maxbuffer.</summary>
public sealed class LongDataTests : IDisposable
{
    private const int FrameBytes = 4096;

    private readonly MemoryEnsemble _ensemble = MemoryEnsemble.Start(new MemoryOptions { Limits = new Limits { FrameBytes = FrameBytes } });

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private static byte[] Long => new byte[FrameBytes];

    private QuorateOptions Options => new()
    {
        ConnectionString = "member-1",
        Transport = new MemoryTransport(_ensemble),
        ConnectTimeout = TimeSpan.FromSeconds(60),
        SessionTimeout = TimeSpan.FromSeconds(40),
    };

    public void Dispose() => _ensemble.Dispose();

    [Fact]
    public async Task An_oversized_registration_fails_instead_of_retrying_forever()
    {
        await using var connection = new QuorateConnection(Options);
        var instance = new ServiceInstance
        {
            Service = "orderService",
            Endpoint = new("http://10.0.0.7:8080"),
            Metadata = new Dictionary<string, string> { ["text"] = new('x', FrameBytes) },
        };
        await FailsOnce(connection, () => new ServiceRegistry(connection).RegisterAsync(instance, Cancel).AsTask());
    }

    [Fact]
    public async Task Joining_a_group_with_oversized_data_fails_instead_of_retrying_forever()
    {
        await using var connection = new QuorateConnection(Options);
        await FailsOnce(connection, () => connection.JoinGroupAsync("/group", "me", Long, Cancel).AsTask());
    }

    [Fact]
    public async Task Acquiring_a_lock_with_oversized_data_fails_instead_of_retrying_forever()
    {
        await using var connection = new QuorateConnection(Options);
        var client = await connection.GetSessionAsync(Cancel);
        await FailsOnce(connection, () => client.Lock("/lock", new() { Data = Long }).AcquireAsync(cancellationToken: Cancel).AsTask());
        await using var hold = await client.Lock("/lock", new() { Data = new byte[2000] }).AcquireAsync(cancellationToken: Cancel);
        Assert.True(hold.MayAct);
    }

    [Fact]
    public async Task A_request_above_MaxRequestBytes_fails_locally_without_dropping_the_connection()
    {
        await using var client = await QuorateSession.ConnectAsync(Options with { MaxRequestBytes = FrameBytes }, Cancel);
        var losses = 0;
        client.StateChanged += state => losses += state == SessionState.Suspended ? 1 : 0;
        await Assert.ThrowsAsync<RequestTooLongException>(() => client.CreateAsync("/long", Long, cancellationToken: Cancel).AsTask());
        await client.SyncAsync(Cancel);
        Assert.Equal(0, losses);
    }

    private static async Task FailsOnce(QuorateConnection connection, Func<Task> act)
    {
        var client = await connection.GetSessionAsync(Cancel);
        var losses = 0;
        client.StateChanged += state => losses += state == SessionState.Suspended ? 1 : 0;
        var refusal = await Assert.ThrowsAnyAsync<QuorateException>(() => act().WaitAsync(TimeSpan.FromSeconds(60), Cancel));
        Assert.Contains("jute.maxbuffer", refusal.Message, StringComparison.Ordinal);
        Assert.InRange(losses, 1, 3);
        await client.SyncAsync(Cancel);
        await Task.Delay(300, Cancel);   // a background retry would lose the connection again during this delay
        Assert.InRange(losses, 1, 3);
        Assert.Equal(SessionState.Connected, client.State);
    }
}
