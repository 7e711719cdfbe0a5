using Quorate.Kernel.Importing;

namespace Quorate.Simulation.Checking;

/// <summary>
/// Corrupts copies of ZooKeeper's files, and imports each copy twice: offline, and by tailing the logs as in a takeover. A corrupt record
/// followed by an intact record must be rejected. Files torn by a crash must be imported with all transactions.
/// </summary>
/// <remarks>These imports run outside the simulated cluster, where a member that rejected its files would simply stay down.</remarks>
internal sealed class TrialImport(ZooKeeperEnsemble zooKeeper, Scenario scenario) : Checker
{
    private const int TrialsPerServer = 3, LogHeaderBytes = 16;

    /// <summary>The result of an import: the reason for rejecting the files, or the snapshot used and the last zxid.</summary>
    private sealed record Result(string? Refusal, string Snapshot = "", Zxid Last = default);

    private RandomStream _chance = scenario.Choice("trial imports");

    /// <inheritdoc/>
    public override void Entered(Phase phase, TrueTime now)
    {
        if (phase != Phase.WarmUp)
            return;
        foreach (var server in zooKeeper.Servers)
            for (var trial = 0; trial < TrialsPerServer; trial++)
            {
                TryCorruptRecord(server);
                TryRecoverableFiles(server);
            }
    }

    private void TryCorruptRecord(ZooKeeperServer server)
    {
        var position = _chance.Below(server.Length);
        var isLastOfItsLog = position + 1 == server.Length || server.BeginsLog(position + 1);
        if (isLastOfItsLog)
            return;   // corruption of a log's last record looks like a torn tail, so the import need not reject it
        var corrupt = (position, Corrupt(server.RecordAt(position)));
        var early = server.FilesAt(_chance.Below(server.Length + 1), corrupt);
        foreach (var (way, result) in ImportBothWays(early, server.FilesAt(server.Length, corrupt)))
        {
            if (result.Refusal is not null)
                continue;
            var zxid = server.ZxidAfter(position + 1);
            var isInSnapshot = ZooKeeperFolder.TryParse(result.Snapshot, out var snapshot) && snapshot.Zxid >= zxid;
            if (!isInSnapshot || result.Last != server.ZxidAfter(server.Length))
                Report($"{way} ends at {result.Last} without an error, although record {zxid} is corrupt and an intact one follows.");
        }
    }

    /// <summary>Flips a bit or truncates the record. A truncated record may be followed by a short or long run of zeros.</summary>
    private byte[] Corrupt(byte[] record) => _chance.Below(4) == 0
        ? Flip(record)
        : [.. record[..(1 + _chance.Below(record.Length - 1))], .. new byte[Swarm.Pick(ref _chance, 0, 512, 100_000)]];

    private void TryRecoverableFiles(ZooKeeperServer server)
    {
        var files = server.FilesAt(server.Length);
        var last = server.ZxidAfter(server.Length);
        var newest = new ZooKeeperFolder(files.Keys, files.Keys).Snapshots[0];
        var unusable = "";
        switch (_chance.Below(3))
        {
            case 0:   // ZooKeeper crashed after creating a log file, before its first record was complete
                var log = files.First(static file => file.Key.StartsWith("log.", StringComparison.Ordinal)).Value;
                var written = _chance.Below(server.RecordAt(0).Length);
                var padding = written < LogHeaderBytes ? 0 : 64;   // ZooKeeper preallocates zeros only once the header is written
                files[$"log.{last.Value + 1:x}"] = [.. log[..written], .. new byte[padding]];
                break;
            case 1:   // ZooKeeper crashed while writing a snapshot
                unusable = server.SnapshotName(server.Length);
                files[unusable] = files[newest.Name][.._chance.Below(files[newest.Name].Length)];
                break;
            // The newest snapshot is corrupt, but the older snapshot and the logs still hold all transactions.
            case 2 when newest.Zxid != Zxid.Zero:
                unusable = newest.Name;
                files[unusable] = Flip(files[unusable]);
                break;
        }
        foreach (var (way, result) in ImportBothWays(_chance.Below(2) == 0 ? files : server.FilesAt(0), files))
            if (result.Refusal is not null || result.Last != last || result.Snapshot == unusable)
                Report($"{way} must reach {last} without a corrupt snapshot, but its result is {result}.");
    }

    private byte[] Flip(byte[] bytes)
    {
        byte[] flipped = [.. bytes];
        flipped[_chance.Below(flipped.Length)] ^= (byte)(1 << _chance.Below(8));
        return flipped;
    }

    /// <param name="early">The files when the follower starts.</param>
    /// <param name="final">The files when ZooKeeper has ended.</param>
    private (string Way, Result Result)[] ImportBothWays(SimZooKeeperFiles early, SimZooKeeperFiles final) =>
        [("An import", Import(final)), ("A takeover", TakeOver(early, final))];

    private Result Import(SimZooKeeperFiles files)
    {
        var import = files.Import(scenario.Limits, leftToTail: null);
        return import.Refusal is { } refusal ? new(refusal) : new(null, import.Summary!.Snapshot, import.Summary.LastZxid);
    }

    private Result TakeOver(SimZooKeeperFiles early, SimZooKeeperFiles final)
    {
        var import = early.Import(scenario.Limits, Raft.UncommittedImports);
        if (import.Refusal is { } refusal)
            return new(refusal);
        var tail = import.BeginFollowing(scenario.Seed, new(), new());
        while (tail is { IsAtEnd: false, Error: null, Interruption: null })
            final.ReadRound(tail, hasEnded: true);
        if (tail.Interruption is not null && early != final)
            return TakeOver(final, final);   // as the real command does, start over with a fresh import
        return new(tail.Error?.ToString() ?? tail.Interruption, import.Summary!.Snapshot, tail.Last);
    }
}
