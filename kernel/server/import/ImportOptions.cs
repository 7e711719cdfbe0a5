namespace Quorate.Kernel;

/// <summary>The options of an import.</summary>
internal sealed record ImportOptions
{
    /// <summary>Whether to accept logs without a snapshot, replayed on an empty tree. ZooKeeper's <c>snapshot.trust.empty</c>.</summary>
    public bool TrustEmpty { get; init; }

    /// <summary>Whether to accept a snapshot without logs, because the server had none.</summary>
    public bool TrustSnapshot { get; init; }

    public bool IgnoreDigests { get; init; }

    /// <summary>The charsets other than UTF-8 in which ZooKeeper's JVM may have hashed paths.</summary>
    internal IEnumerable<Encoding> Charsets { get; init; } = [];

    /// <summary>The limits of the Quorate server that will run on the imported data.</summary>
    internal Limits Limits { get; init; } = new();

    /// <summary>
    /// When importing from a running ZooKeeper, how many of its newest transactions to leave unapplied, if possible, for
    /// <c>ZooKeeperTail</c> to read later. Null if ZooKeeper has stopped.
    /// </summary>
    internal int? LeftToTail { get; init; }
}
