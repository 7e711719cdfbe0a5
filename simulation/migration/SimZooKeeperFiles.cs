using Quorate.Kernel.Importing;

namespace Quorate.Simulation;

/// <summary>
/// The in-memory files of a simulated ZooKeeper server, keyed by name. It feeds them to the importer as a real host would from disk.
/// </summary>
internal sealed class SimZooKeeperFiles : Dictionary<string, byte[]>
{
    /// <summary>Runs an import of these files, supplying each file that the importer requests.</summary>
    /// <param name="limits">The limits of the member.</param>
    /// <param name="leftToTail">The number of newest transactions left for log tailing; null if ZooKeeper has stopped.</param>
    public FolderImport Import(Limits limits, int? leftToTail)
    {
        var import = new FolderImport(Keys, Keys, new() { TrustSnapshot = true, Limits = limits, LeftToTail = leftToTail });
        while (import.Wanted is { } file)
            import.Give(this[file.Name]);
        return import;
    }

    /// <summary>Performs the reads for one round of tailing ZooKeeper's logs.</summary>
    public void ReadRound(ZooKeeperTail tail, bool hasEnded)
    {
        tail.Begin(new(Keys, Keys), hasEnded);
        while (tail.Wanted is var (name, offset, length))
            tail.Give(this[name].AsSpan((int)offset, Math.Min(length, this[name].Length - (int)offset)));
    }
}
