namespace Quorate.Kernel;

/// <summary>The options of an import.</summary>
internal sealed record ImportOptions
{
    /// <summary>Whether to accept logs without a snapshot, replayed on an empty tree. ZooKeeper's <c>snapshot.trust.empty</c>.</summary>
    public bool TrustEmpty { get; init; }

    /// <summary>Whether to accept a snapshot without logs, because the server had none.</summary>
    public bool TrustSnapshot { get; init; }

    public bool IgnoreDigests { get; init; }

    /// <summary>The limits of the server that gets the data.</summary>
    internal Limits Limits { get; init; } = new();

    /// <summary>
    /// How many of the newest transactions to leave for <see cref="ZooKeeperTail"/> to read, if possible; null if ZooKeeper has stopped.
    /// </summary>
    internal int? LeftToTail { get; init; }
}
