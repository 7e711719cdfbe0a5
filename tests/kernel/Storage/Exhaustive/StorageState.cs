using System.Collections.Immutable;

namespace Quorate.Tests.Storage;

/// <summary>The state of the rest of the cluster, which survives the member's crashes.</summary>
/// <param name="Term">The term of the leader.</param>
/// <param name="Leader">The log of the leader.</param>
/// <param name="Committed">The entries that every later leader has.</param>
internal readonly record struct ClusterModel(uint Term, ModelLog Leader, ModelLog Committed);

/// <summary>The guarantees that recovery must meet, given the history so far.</summary>
/// <param name="Acknowledged">The entries that the member has acknowledged, and which no leader has replaced.</param>
/// <param name="Marked">
/// The acknowledged entries that a flush mark covers, because another flushed batch or an idle period followed.
/// </param>
internal readonly record struct Obligations(ModelLog Acknowledged, ModelLog Marked)
{
    /// <summary>Whether the member has completed its first start, and so may have voted.</summary>
    public bool HasStarted { get; init; }

    /// <summary>Whether a file was corrupted at any time.</summary>
    public bool WasCorrupted { get; init; }

    /// <summary>
    /// Whether recovery is allowed to report corruption: a file was corrupted, and the member has neither started cleanly nor finished a
    /// repair since.
    /// </summary>
    public bool MayReport { get; init; }

    /// <summary>Whether the newest segment or the whole tail mark was lost, which hides where the log ended.</summary>
    public bool MayNotKnowEnd { get; init; }
}

/// <summary>A state of the search: everything that survives a crash of the member, and the events that led here, newest first.</summary>
internal sealed record StorageState(DiskImage Disk, ClusterModel Cluster, Obligations Owed, ImmutableStack<object> Events)
{
    public StorageState After(object happening, DiskImage disk) => this with { Disk = disk, Events = Events.Push(happening) };

    public override string ToString() =>
        $"{string.Join('\n', Events.Reverse())}\nacknowledged: {Owed.Acknowledged}, covered by a mark: {Owed.Marked}";
}
