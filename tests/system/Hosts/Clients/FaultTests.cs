using System.Collections.Concurrent;
using Quorate.Hosts.Memory;

namespace Quorate.Tests.Hosts.Clients;

/// <summary>
/// Tests that the client survives transports and callbacks that throw exceptions, invalid replies, and callers that block.
/// </summary>
public class FaultTests
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(60);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private static Task<QuorateSession> Connect(ClientTransport server,
        Action<Exception>? failed = null) => QuorateSession.ConnectAsync(new QuorateOptions
        {
            ConnectionString = "member-1",
            Transport = server,
            ConnectTimeout = TestTimeout,
            CloseTimeout = TimeSpan.FromMilliseconds(10),
            CallbackFailed = failed,
        }, Cancel).AsTask();

    [Fact]
    public async Task The_client_reconnects_when_its_transport_throws()
    {
        var left = 3;
        var server = new ScriptedServer { Throws = call => call == "Connect" && Interlocked.Decrement(ref left) >= 0 };
        await using var client = await Connect(server);
        Assert.Equal(4, server.Connections);
        var fails = 1;
        server.Throws = call => call == "Close" || call == "Send" && Interlocked.Exchange(ref fails, 0) == 1;
        var loss = await Assert.ThrowsAsync<UnknownOutcomeException>(async () => await client.DeleteAsync("/x", cancellationToken: Cancel));
        Assert.Equal("/x", loss.Path);
        await Persist(() => client.SyncAsync(Cancel));
        Assert.Equal(5, server.Connections);
    }

    [Fact]
    public async Task An_undecodable_reply_fails_only_its_request()
    {
        var server = new ScriptedServer
        {
            Answer = static (xid, op) => ScriptedServer.Reply(xid).Int(op == OpCode.GetData ? 100 : 0).ToArray(),
        };
        await using var client = await Connect(server);
        var read = client.GetDataAsync("/x", Cancel);
        var sync = client.SyncAsync(Cancel);
        var problem = await Assert.ThrowsAsync<QuorateException>(async () => await read);
        Assert.Equal((ErrorCode.MarshallingError, "/x"), (problem.Code, problem.Path));
        await sync;
        Assert.Equal(1, server.Connections);
    }

    [Fact]
    public async Task An_invalid_frame_causes_a_connection_loss_but_the_session_survives()
    {
        var server = new ScriptedServer { Answer = static (_, op) => op == OpCode.GetData ? [1, 2, 3] : null };
        await using var client = await Connect(server);
        var loss = await Assert.ThrowsAsync<ConnectionLossException>(async () => await client.GetDataAsync("/x", Cancel));
        server.Answer = static (xid, _) => ScriptedServer.Reply(xid).ToArray();
        await Persist(() => client.SyncAsync(Cancel));
        Assert.Equal(2, server.Connections);
        Assert.Equal(SessionState.Connected, client.State);
        Assert.Equal(ErrorCode.ConnectionLoss, loss.Code);
    }

    [Fact]
    public async Task A_failed_connect_lists_the_servers_and_the_reason()
    {
        var options = new QuorateOptions
        {
            ConnectionString = "played:7,other:8",
            Transport = new ScriptedServer { Throws = static call => call == "Send" },
            ConnectTimeout = TimeSpan.FromSeconds(3),
        };
        var loss = await Assert.ThrowsAsync<ConnectionLossException>(() => QuorateSession.ConnectAsync(options, Cancel).AsTask());
        Assert.Contains("played:7, other:8", loss.Message, StringComparison.Ordinal);
        Assert.Contains("Send throws", loss.Message, StringComparison.Ordinal);
        Assert.Contains("ConnectTimeout", loss.Message, StringComparison.Ordinal);
        Assert.Contains("check DNS", loss.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Exceptions_from_StateChanged_handlers_are_reported_and_the_session_keeps_working()
    {
        using var ensemble = MemoryEnsemble.Start();
        var reported = new ConcurrentQueue<string>();
        await using var client = await Connect(new MemoryTransport(ensemble), problem => reported.Enqueue(problem.Message));
        var resumed = new TaskCompletionSource();
        client.StateChanged += state =>
        {
            if (state == SessionState.Connected)
                resumed.TrySetResult();
            throw new InvalidDataException(state.ToString());
        };
        ensemble.Members[0].Kill();
        ensemble.Members[0].Restart();
        await resumed.Task.WaitAsync(TestTimeout, Cancel);
        await Persist(async () => await client.CreateAsync("/a", cancellationToken: Cancel));
        await client.DeleteAsync("/a", cancellationToken: Cancel);
        while (reported.Count < 2)
            await Task.Delay(5, Cancel);
        Assert.Equal(["Connected", "Suspended"], reported.Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task A_caller_that_blocks_after_its_reply_does_not_delay_other_replies()
    {
        using var ensemble = MemoryEnsemble.Start();
        await using var client = await Connect(new MemoryTransport(ensemble));
        for (var round = 0; round < 20; round++)
            await Task.Run(async () =>
            {
                // The requests are sent together, so their replies arrive together. The first caller to continue blocks its thread until
                // the others, and its own next request, are complete.
                var reads = Enumerable.Range(0, 10).Select(_ => client.ExistsAsync("/", Cancel)).ToArray();
                var behind = Task.WhenAll(reads[1..].Select(static read => read.AsTask()));
                await reads[0];
                Assert.True(behind.Wait(TestTimeout, Cancel));
                Assert.NotNull(client.ExistsAsync("/", Cancel).AsTask().GetAwaiter().GetResult());
            }, Cancel);
    }

    [Fact]
    public async Task A_request_beyond_MaxOutstandingRequests_is_rejected_immediately()
    {
        using var ensemble = MemoryEnsemble.Start();
        await using var client = await QuorateSession.ConnectAsync(
            new QuorateOptions
            {
                ConnectionString = "member-1",
                Transport = new MemoryTransport(ensemble),
                MaxOutstandingRequests = 5,
                CloseTimeout = TimeSpan.Zero,
            }, Cancel);
        ensemble.Members[0].Pause();
        var asked = Enumerable.Range(0, 6).Select(_ => client.ExistsAsync("/x", Cancel).AsTask()).ToArray();
        var refusal = await Assert.ThrowsAsync<TooManyRequestsException>(() => asked[5]);
        Assert.Equal("/x", refusal.Path);
        Assert.Contains("this client", refusal.Message, StringComparison.Ordinal);
        ensemble.Members[0].Resume();
        await Task.WhenAll(asked[..5]);
    }

    [Fact]
    public async Task The_error_for_an_invalid_option_names_the_option()
    {
        var options = new QuorateOptions { ConnectionString = "a" };
        foreach (var (wrong, name) in ((QuorateOptions, string)[])[
            (options with { ConnectTimeout = TimeSpan.Zero }, "ConnectTimeout"),
            (options with { CloseTimeout = TimeSpan.FromSeconds(-1) }, "CloseTimeout"),
            (options with { MaxQueuedEvents = 0 }, "MaxQueuedEvents"), (options with { MaxReplyBytes = 1 }, "MaxReplyBytes"),
            (options with { SessionTimeout = TimeSpan.Zero }, "SessionTimeout"),
            (options with { MaxOutstandingRequests = 0 }, "MaxOutstandingRequests")])
        {
            var refusal = await Assert.ThrowsAsync<ArgumentException>(() => QuorateSession.ConnectAsync(wrong, Cancel).AsTask());
            Assert.Contains(name, refusal.Message, StringComparison.Ordinal);
        }
        await Assert.ThrowsAsync<ArgumentNullException>(() => QuorateSession.ConnectAsync((string)null!, Cancel).AsTask());
    }

    /// <summary>Retries the given request after each connection loss, until a server replies.</summary>
    private static async Task Persist(Func<ValueTask> request)
    {
        while (true)
            try
            {
                await request();
                return;
            }
            catch (QuorateException problem) when (problem is ConnectionLossException or UnknownOutcomeException)
            {
                await Task.Delay(5, Cancel);
            }
    }
}
