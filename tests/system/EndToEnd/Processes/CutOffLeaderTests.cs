namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>
/// Tests the election recipe when the leading application loses its network connection. Without hearing from the server, it must stop
/// working before its successor starts, and it must rejoin the election after reconnecting. One test runs the application in this process;
/// the other runs tests/programs/candidate as a separate process.
/// </summary>
[Slow]
public sealed class CutOffLeaderTests : IAsyncLifetime
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(60);

    private readonly QuorateProcess _server = new(ServerSettings.LongSessions);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => await _server.Start(Cancel);

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact(Timeout = 300_000)]
    public async Task A_partitioned_leader_stops_working_and_leads_again_after_reconnecting()
    {
        await using (var client = await QuorateSession.ConnectAsync(_server.Endpoint, TestContext.Current.CancellationToken))
            await client.EnsureExistsAsync("/batch/done", Cancel);
        using var wire = new CuttableConnection(_server.Port);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(Cancel);
        using var othersEnding = CancellationTokenSource.CreateLinkedTokenSource(Cancel);
        BatchProgram first = new(), second = new();
        var running = first.Run($"127.0.0.1:{wire.Port}", ending.Token);
        await Until(() => first.Batches > 2);
        var deposed = first.Leadership!;
        var overlapped = false;
        second.Batch = () =>
        {
            overlapped |= deposed.MayAct;
            return Task.CompletedTask;
        };
        var othersRunning = second.Run(_server.Endpoint, othersEnding.Token);

        // Block the leader's current batch of work until the connection is cut, so that its next write is issued while disconnected.
        first.Batch = () => Until(() => first.Client!.State == SessionState.Suspended);
        await Until(() => first.IsInBatch);
        wire.Cut();
        await Until(() => second.Batches > 0);
        Assert.False(overlapped);
        await Until(() => !first.IsWorking);
        Assert.True(second.Leadership!.FencingToken > deposed.FencingToken);

        first.Batch = static () => Task.CompletedTask;
        wire.Heal();
        var before = first.Batches;
        await othersEnding.CancelAsync();
        await othersRunning;
        await Until(() => first.Batches > before + 2);
        await ending.CancelAsync();
        await running;
    }

    [Fact]
    public async Task A_partitioned_candidate_process_is_fenced_and_leads_again_after_reconnecting()
    {
        using var wire = new CuttableConnection(_server.Port);
        using var first = new ElectionCopy($"127.0.0.1:{wire.Port}", "copy-1");
        await Until(() => first.HasPrinted("wrote 2 "));
        using var second = new ElectionCopy(_server.Endpoint, "copy-2");
        await Until(() => second.HasPrinted("waits to become master"));

        wire.Cut();
        await Until(() => second.HasPrinted("wrote 1 "));
        await Until(() => first.HasPrinted("no longer MASTER: Fenced"));

        wire.Heal();
        second.Signal(Signals.Kill);
        await Until(() => first.Count("wrote 1 ") == 2);
    }

    private static async Task Until(Func<bool> condition)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(Cancel);
        timeout.CancelAfter(TestTimeout);
        while (!condition())
            await Task.Delay(10, timeout.Token);
    }

    /// <summary>
    /// A sample application that processes batches of work while it is the elected leader, and rejoins the election after losing its
    /// leadership or session. Tests can control and count its batches.
    /// </summary>
    private sealed class BatchProgram
    {
        public Func<Task> Batch { get; set; } = static () => Task.CompletedTask;

        public QuorateSession? Client { get; private set; }

        public bool IsInBatch { get; private set; }

        public int Batches { get; private set; }

        public Leadership? Leadership { get; private set; }

        public bool IsWorking { get; private set; }

        public async Task Run(string servers, CancellationToken ending)
        {
            await using var connection =
                new QuorateConnection(new QuorateOptions { ConnectionString = servers, SessionTimeout = TimeSpan.FromSeconds(4) });
            try
            {
                await foreach (var client in connection.GetSessionsAsync(ending))
                    while (!client.Ended.IsCompleted)
                        try
                        {
                            await using var election = client.Election("/batch/master");
                            await using var leadership = await election.AcquireLeadershipAsync(ending);
                            Client = client;
                            await Work(leadership, ending);
                        }
                        catch (QuorateException problem)
                        {
                            TestContext.Current.TestOutputHelper?.WriteLine(problem.Message);
                        }
            }
            catch (OperationCanceledException) when (ending.IsCancellationRequested)
            {
                // The test has ended the program.
            }
        }

        private async Task Work(Leadership leadership, CancellationToken ending)
        {
            (Leadership, IsWorking) = (leadership, true);
            try
            {
                while (leadership.MayAct && !ending.IsCancellationRequested)
                {
                    var batch = Batch();
                    IsInBatch = !batch.IsCompleted;
                    await batch;
                    Batches++;
                    await leadership.Transaction().SetData("/batch/done", "41"u8.ToArray()).CommitAsync(CancellationToken.None);
                }
            }
            finally
            {
                IsWorking = false;
            }
        }
    }
}
