namespace Quorate.Tests.EndToEnd.FaultRuns;

/// <summary>Clients that compete for a lock or a leadership, with the recipes of the .NET client.</summary>
internal sealed class LeaseWorkload(RecordedHistory history)
{
    public const string LockPath = "/lock", ElectionPath = "/election";

    public async Task Lock(string name, QuorateSession client, CancellationToken cancel)
    {
        await client.EnsureExistsAsync(Result(LockPath), cancel);
        await using var lease = await client.Lock(LockPath).AcquireAsync(cancellationToken: cancel);
        await Hold(name, LockPath, lease, writes: 1, cancel);
    }

    public async Task Lead(string name, QuorateSession client, CancellationToken cancel)
    {
        await client.EnsureExistsAsync(Result(ElectionPath), cancel);
        await using var election = client.Election(ElectionPath);
        await using var lease = await election.AcquireLeadershipAsync(cancel);
        await Hold(name, ElectionPath, lease, writes: 4, cancel);
    }

    private static string Result(string path) => $"{path}-result";

    /// <summary>
    /// Holds the lease until the given number of writes has succeeded, and records how long it was valid. A partitioned holder cannot
    /// write, so it keeps the lease until it expires.
    /// </summary>
    private async Task Hold(string name, string path, Lease lease, int writes, CancellationToken cancel)
    {
        var (since, until) = (history.Now, (TimeSpan?)null);
        var writing = Write(name, path, lease, writes, cancel);
        // Read the clock before checking MayAct. In the opposite order, a pause between the two would record the lease as held after it had
        // expired.
        for (var now = since; lease.MayAct && !writing.IsCompleted; now = history.Now)
        {
            until = now;
            await Task.Delay(25, CancellationToken.None);
        }
        if (until is not null)
            history.Add(name, since, new Tenure(path, lease.FencingToken), until);
        await writing;
    }

    private async Task Write(string name, string path, Lease lease, int writes, CancellationToken cancel)
    {
        while (writes > 0 && lease.MayAct)
        {
            await Task.Delay(Random.Shared.Next(50, 500), cancel);
            await Attempts.Try(async token =>
            {
                var call = history.Now;
                var results = await lease.Transaction().SetData(Result(path), default).CommitAsync(token);
                history.Add(name, call, new GuardedWrite(path, lease.FencingToken, results[^1].Stat!.Value.Version));
                writes--;
            }, cancel);
        }
    }
}
