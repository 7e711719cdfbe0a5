using Quorate.Tests.EndToEnd.Processes;

namespace Quorate.Tests.EndToEnd.FaultRuns;

/// <summary>
/// A workload in which sessions each create an ephemeral znode and are then closed or left to expire, while other clients list those
/// znodes.
/// </summary>
internal sealed class SessionWorkload(FaultyEnsemble ensemble, RecordedHistory history, bool arePongsConfirmed)
{
    private const string Parent = "/ephemerals";
    private const int EphemeralFlag = 1, PingXid = -2;

    private int _lastName;

    /// <summary>
    /// Opens a session with the given timeout in milliseconds, creates an ephemeral znode, pings for a while, and then randomly either
    /// closes the session or leaves it to expire.
    /// </summary>
    public async Task Own(string name, int timeout, CancellationToken cancel)
    {
        var opened = history.Now;
        using var client = await RawClient.Connect(ensemble.AnyServer, timeout, cancel);
        var granted = TimeSpan.FromMilliseconds(client.Timeout);
        var ephemeral = new Ephemeral($"e{Interlocked.Increment(ref _lastName)}", opened + granted);
        await client.Create($"{Parent}/{ephemeral.Name}", [], EphemeralFlag, cancel).Ok();
        var created = history.Now;
        try
        {
            for (var pings = Random.Shared.Next(8); pings > 0; pings--)
            {
                await Task.Delay(Random.Shared.Next(1000), cancel);
                var sent = history.Now;
                await client.Call((int)OpCode.Ping, new(), cancel, PingXid).Ok();
                if (arePongsConfirmed)
                    ephemeral = ephemeral with { AliveUntil = sent + granted };
            }
            if (Random.Shared.Next(2) == 0)
                return;
            if (history.Now is var closing && closing < ephemeral.AliveUntil)
                ephemeral = ephemeral with { AliveUntil = closing };
            await client.Close(cancel).Ok();
            ephemeral = ephemeral with { ClosedAt = history.Now };
        }
        finally
        {
            history.Add(name, opened, ephemeral, created);
        }
    }

    /// <summary>Lists the ephemeral znodes. Creates their parent if it is missing.</summary>
    public async Task<Listing> List(string name, QuorateSession client, CancellationToken cancel)
    {
        var call = history.Now;
        await client.SyncAsync(cancel);
        if (await client.ExistsAsync(Parent, cancel) is null)
            await client.EnsureExistsAsync(Parent, cancel);
        var (names, _) = await client.GetChildrenAsync(Parent, cancel);
        var listing = new Listing(names);
        history.Add(name, call, listing);
        return listing;
    }
}
