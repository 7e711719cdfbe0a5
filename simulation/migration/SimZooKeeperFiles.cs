using Quorate.Kernel.Importing;

namespace Quorate.Simulation;

/// <summary>A ZooKeeper server's files by name, with the host's read loops for an import.</summary>
internal sealed class SimZooKeeperFiles : Dictionary<string, byte[]>
{
    /// <summary>Reads the files that an import wants.</summary>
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
