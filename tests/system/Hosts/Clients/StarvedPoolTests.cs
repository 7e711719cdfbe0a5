using System.Collections.Concurrent;
using Quorate.Tests.EndToEnd.Foreign;

namespace Quorate.Tests.Hosts.Clients;

/// <summary>
/// Tests that leases are still renewed, and still end at their fence, while the process's thread pool is completely starved.
/// </summary>
[Slow]
public sealed class StarvedPoolTests(TlsAuthority authority) : IClassFixture<TlsAuthority>
{
    private static readonly TimeSpan SessionTimeout = TimeSpan.FromSeconds(8), TestTimeout = TimeSpan.FromSeconds(60);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public Task With_a_starved_thread_pool_a_leader_still_reconnects_and_is_still_fenced_when_disconnected()
    {
        Tools.NeedOpenSsl();
        return OwnProcess.Run(StarveHolders);
    }

    private async Task StarveHolders()
    {
        var securePort = ServerProcess.FreePort();
        await using var server = new QuorateProcess(new Dictionary<string, string>(ServerSettings.LongSessions)
        {
            ["secureClientPort"] = $"{securePort}",
            ["secureClientPortAddress"] = "127.0.0.1",
            ["ssl.keyStore.location"] = authority["server.pem"],
            ["ssl.trustStore.location"] = authority["authority.pem"],
        });
        await server.Start(Cancel);
        using BlockingRelay plain = new(server.Port), secure = new(securePort);
        var tls = ClientTls.FromPem(authority["authority.pem"], authority["alice.crt"], authority["alice.key"]);
        await using var byName = await Connect($"localhost:{plain.Port}", new());
        await using var withTls = await Connect($"127.0.0.1:{secure.Port}", new(tls));
        await using var withoutEpoll = await Connect($"127.0.0.1:{secure.Port}", new(tls) { SharesReceiveThread = false });
        var leaders = await Task.WhenAll(Lead(byName, "/a"), Lead(withTls, "/b"), Lead(withoutEpoll, "/c"));
        var hanging = await Lead(byName, "/hangs");
        var callbacks = new ConcurrentBag<string?>();
        CancellationToken[] tokens =
            [.. leaders.SelectMany(static leader => new[] { leader.CancellationToken, leader.Handle.Ended, leader.Handle.Lost })];
        foreach (var token in tokens)
            token.Register(() => callbacks.Add(Thread.CurrentThread.Name));

        WhileStarved(() =>
        {
            hanging.ResignAfter(TimeSpan.FromMilliseconds(1));
            Until(() => hanging.CancellationToken.IsCancellationRequested && hanging.EndReason == LeaseEndReason.Released, "resignation");

            // Break the connections, then wait until the lease deadlines have been extended twice. The first extension may come from the
            // reconnect handshake, but the second proves that pings work on the new connection.
            plain.Break();
            secure.Break();
            for (var move = 0; move < 2; move++)
            {
                var beyond = byName.Now + SessionTimeout * 0.999;
                Until(() => leaders.All(leader => leader.Handle.Deadline > beyond), "later deadlines");
            }
            Assert.DoesNotContain(tokens, static token => token.IsCancellationRequested);

            plain.Dispose();
            secure.Dispose();
            Until(() => callbacks.Count == tokens.Length, "callbacks");
        });
        Assert.All(callbacks, static thread => Assert.Equal("Quorate tokens", thread));
        Assert.All(leaders, static leader => Assert.Equal(LeaseEndReason.Fenced, leader.EndReason));
    }

    private static ValueTask<QuorateSession> Connect(string server, TcpTransport transport) => QuorateSession.ConnectAsync(
        new QuorateOptions { ConnectionString = server, Transport = transport, SessionTimeout = SessionTimeout }, Cancel);

    /// <summary>Wins the election at the given path, and runs a leader callback that never completes.</summary>
    private static Task<Leadership> Lead(QuorateSession client, string path)
    {
        var leads = new TaskCompletionSource<Leadership>(TaskCreationOptions.RunContinuationsAsynchronously);
        _ = client.Election(path).RunAsync(leadership =>
        {
            leads.SetResult(leadership);
            return new(new TaskCompletionSource().Task);
        }, Cancel).AsTask();
        return leads.Task;
    }

    private static void Until(Func<bool> happened, string what) => Assert.True(SpinWait.SpinUntil(happened, TestTimeout), $"no {what}");

    private static void WhileStarved(Action test)
    {
        ThreadPool.GetMinThreads(out var workers, out var ports);
        Assert.True(ThreadPool.SetMaxThreads(workers, ports));
        var over = new ManualResetEventSlim();
        var hasPoolRun = false;
        for (var i = 0; i < workers + 1000; i++)
            ThreadPool.QueueUserWorkItem(_ => over.Wait(CancellationToken.None));
        ThreadPool.QueueUserWorkItem(_ => hasPoolRun = true);
        try
        {
            test();
            Assert.False(hasPoolRun);
        }
        finally
        {
            over.Set();
        }
    }
}
