using Quorate.Tests.Import;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>Tests the client on imported znodes whose version counters have wrapped around or reached their maximum.</summary>
public sealed class CounterEndTests
{
    [Fact(Timeout = 300_000)]
    public async Task A_shared_counter_survives_version_wraparound_and_running_out_of_sequence_numbers_gives_a_clear_error()
    {
        var cancel = TestContext.Current.CancellationToken;
        var snapshot = new SnapshotFile();
        snapshot.SystemNodes();
        snapshot.Node("/sum", "0", czxid: 1, version: -1);
        snapshot.Node("/full", czxid: 1, cversion: int.MaxValue);
        using var theirs = new TempFolder();
        Directory.CreateDirectory(theirs["version-2"]);
        await File.WriteAllBytesAsync(theirs["version-2/snapshot.1"], snapshot.Bytes(), cancel);
        await using var quorate = new QuorateProcess(new Dictionary<string, string>());
        var (code, _, errors) = await QuorateProcess.Run(cancel, "import", theirs.Path, "--to", quorate.Data, "--trust-snapshot");
        Assert.True(code == 0, errors);
        await quorate.Start(cancel);
        await using var client = await QuorateSession.ConnectAsync($"127.0.0.1:{quorate.Port}", cancel);

        var counter = client.Counter("/sum");
        await Task.WhenAll(Enumerable.Range(0, 10).Select(_ => counter.AddAsync(1, cancel).AsTask()));
        Assert.Equal(10, await counter.GetAsync(cancel));

        Task Create() => client.CreateAsync("/full/n-", kind: ZnodeKind.PersistentSequential, cancellationToken: cancel).AsTask();
        await Create();
        Assert.Contains("stops at 2147483647", (await Assert.ThrowsAsync<NodeExistsException>(Create)).Message, StringComparison.Ordinal);
        var refusal = await Assert.ThrowsAsync<TransactionFailedException>(
            () => client.Transaction().Create("/full/n-", kind: ZnodeKind.PersistentSequential).CommitAsync(cancel).AsTask());
        Assert.Contains("stops at 2147483647", refusal.Message, StringComparison.Ordinal);
    }
}
