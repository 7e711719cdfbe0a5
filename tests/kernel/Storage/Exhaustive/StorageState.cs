using System.Collections.Immutable;

namespace Quorate.Tests.Storage;

/// <summary>What the rest of the cluster knows, and so what survives a crash of the member.</summary>
/// <param name="Term">The term of the leader.</param>
/// <param name="Leader">The log of the leader.</param>
/// <param name="Committed">The entries that every later leader has.</param>
internal readonly record struct ClusterModel(uint Term, ModelLog Leader, ModelLog Committed);

/// <summary>What recovery owes.</summary>
/// <param name="Acknowledged">The entries that the member has acknowledged, and which no leader has replaced.</param>
/// <param name="Marked">Those of them that were followed by another flushed batch, or by an idle period.</param>
internal readonly record struct Obligations(ModelLog Acknowledged, ModelLog Marked)
{
    /// <summary>Whether the member has completed its first start, and so may have voted.</summary>
    public bool HasStarted { get; init; }

    /// <summary>Whether a file was corrupted at any time.</summary>
    public bool WasCorrupted { get; init; }

    /// <summary>Whether a file was corrupted, and the member has neither started cleanly nor finished a repair since.</summary>
    public bool MayReport { get; init; }

    /// <summary>Whether the newest segment or the whole tail mark was lost, which hides where the log ended.</summary>
    public bool MayNotKnowEnd { get; init; }
}

/// <summary>A moment of a history, without the memory of the process. The events that led to it are listed newest first.</summary>
internal sealed record StorageState(DiskImage Disk, ClusterModel Cluster, Obligations Owed, ImmutableStack<object> Events)
{
    public StorageState After(object happening, DiskImage disk) => this with { Disk = disk, Events = Events.Push(happening) };

    public override string ToString() =>
        $"{string.Join('\n', Events.Reverse())}\nacknowledged: {Owed.Acknowledged}, covered by a mark: {Owed.Marked}";
}
