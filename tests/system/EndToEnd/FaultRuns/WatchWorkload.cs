using Quorate.Tests.EndToEnd.Processes;

namespace Quorate.Tests.EndToEnd.FaultRuns;

/// <summary>
/// A workload in which clients watch and read a znode while it is being modified. They use raw connections, so they observe events and
/// replies in exactly the order that the server sent them.
/// </summary>
internal sealed class WatchWorkload(FaultyEnsemble ensemble, RecordedHistory history)
{
    private const string Path = "/watched";
    private const int SetWatchesXid = -8;

    public static async Task Change(QuorateSession client, CancellationToken cancel)
    {
        await client.EnsureExistsAsync(Path, cancel);
        for (var burst = Random.Shared.Next(1, 4); burst > 0; burst--)
            await client.SetDataAsync(Path, default, cancellationToken: cancel);
        await Task.Delay(Random.Shared.Next(600), cancel);
    }

    /// <summary>
    /// Opens a session, sets one watch, and repeatedly reads the watched znode. Until a one-time watch has fired, the session sometimes
    /// reconnects to a random member and restores the watch there.
    /// </summary>
    public async Task Watch(string name, bool isPersistent, CancellationToken cancel)
    {
        var client = await RawClient.Connect(ensemble.AnyServer, FaultyEnsemble.LongSession, cancel);
        try
        {
            if (isPersistent)
                await client.Call((int)OpCode.AddWatch, new JuteBytes().Text(Path).Int(0), cancel).Ok();
            for (var i = 0; i < (isPersistent ? 50 : 10); i++)
            {
                var call = history.Now;
                var reply = await client.Call((int)OpCode.GetData, new JuteBytes().Text(Path).Bool(!isPersistent && i == 0), cancel).Ok();
                history.Add(name, call, new WatchedRead(client.Session, isPersistent, reply.Version, client.Notifications.Count));
                await Task.Delay(Random.Shared.Next(300), cancel);
                if (isPersistent || client.Notifications.Count > 0 || Random.Shared.Next(3) > 0)
                    continue;
                client = await client.MoveTo(ensemble.AnyServer, cancel);
                // The new member may be lagging, and RawClient does not send its last seen zxid when it reconnects. Sync to avoid a stale
                // read.
                await client.Sync(Path, cancel).Ok();
                var watches = new JuteBytes().Long(reply.Zxid).Int(1).Text(Path).Int(0).Int(0);
                await client.Call((int)OpCode.SetWatches, watches, cancel, SetWatchesXid).Ok();
            }
            await client.Close(cancel);
        }
        finally
        {
            client.Dispose();
        }
    }
}
