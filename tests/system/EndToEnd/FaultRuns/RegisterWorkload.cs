namespace Quorate.Tests.EndToEnd.FaultRuns;

/// <summary>Clients that read and write the same register.</summary>
internal sealed class RegisterWorkload(RecordedHistory history, bool syncs)
{
    /// <summary>
    /// Keeps each register's history small enough to check: the clients switch to a new register once they have spent this budget. An
    /// operation costs 1, but a write with an unknown outcome costs far more, because it doubles the linearizability search.
    /// </summary>
    private const int Budget = 300, UnknownCost = 100;

    private int _spent, _lastValue;

    /// <summary>The number of registers so far.</summary>
    public int Count => Volatile.Read(ref _spent) / Budget + 1;

    /// <summary>Reads the current register, and usually writes it afterwards.</summary>
    public async Task Step(string name, QuorateSession client, CancellationToken cancel)
    {
        var read = await Read(name, client, Count, Random.Shared.Next(2) == 0 ? AccessKind.Read : AccessKind.LocalRead, cancel);
        await Task.Delay(Random.Shared.Next(100), cancel);
        Interlocked.Increment(ref _spent);
        if (Random.Shared.Next(3) > 0)
            await Write(name, client, read.Path, read.Version == Access.Absent || Random.Shared.Next(2) == 0 ? read.Version : null, cancel);
    }

    /// <summary>Reads the register with the given number, counting from 1, and records the read in the history.</summary>
    public async Task<Access> Read(string name, QuorateSession client, int register, AccessKind kind, CancellationToken cancel)
    {
        var call = history.Now;
        var read = new Access($"/register-{register}", kind, 0) { Session = client.Id.Value };
        if (kind == AccessKind.Read && syncs)
            await client.SyncAsync(cancel);
        try
        {
            var (data, stat) = await client.GetDataAsync(read.Path, cancel);
            read = read with { Value = BitConverter.ToInt32(data.ToArray()), Version = stat.Version };
        }
        catch (NoNodeException)
        {
            read = read with { Version = Access.Absent };
        }
        history.Add(name, call, read);
        return read;
    }

    /// <summary>
    /// Writes a unique value and records the outcome. A write that is neither acknowledged, nor rejected for its version, nor of unknown
    /// outcome must have had no effect, so it is not recorded. If it took effect anyway, the checker reports the unexplained version.
    /// </summary>
    private async Task Write(string name, QuorateSession client, string path, int? expected, CancellationToken cancel)
    {
        var value = Interlocked.Increment(ref _lastValue);
        var write = new Access(path, AccessKind.Written, value, Expected: expected) { Session = client.Id.Value };
        var (call, data) = (history.Now, BitConverter.GetBytes(value));
        try
        {
            var stat = expected == Access.Absent
                ? (await client.CreateAsync(path, data, cancellationToken: cancel)).Stat
                : await client.SetDataAsync(path, data, expected ?? QuorateSession.AnyVersion, cancel);
            write = write with { Version = stat.Version };
        }
        catch (QuorateException problem) when (problem is BadVersionException or NodeExistsException or NoNodeException)
        {
            write = write with { Kind = AccessKind.Refused };
        }
        catch (Exception problem) when (problem is UnknownOutcomeException or OperationCanceledException)
        {
            write = write with { Kind = AccessKind.Unknown };
        }
        history.Add(name, call, write);
        Interlocked.Add(ref _spent, write.Kind == AccessKind.Unknown ? UnknownCost : 1);
    }
}
