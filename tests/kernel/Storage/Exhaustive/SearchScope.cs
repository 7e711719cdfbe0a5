using Quorate.Kernel.Storage;

namespace Quorate.Tests.Storage;

/// <summary>
/// The storage operations from which the search builds its histories. Unless noted otherwise, a step runs until all of its disk requests
/// have completed.
/// </summary>
internal enum StorageStep
{
    AppendOne,
    AppendTwo,
    /// <summary>Appends an entry, and leaves the first disk requests in flight during the next step.</summary>
    BeginAppend,
    /// <summary>A new leader is elected with the same log as the member, and appends an entry.</summary>
    NewLeader,
    /// <summary>
    /// A new leader is elected whose log extends the member's by one entry of the old leader. The member appends that entry and one of the
    /// new term.
    /// </summary>
    NewLeaderAhead,
    /// <summary>A new leader replaces the member's last entry.</summary>
    ReplaceOne,
    ReplaceOneByTwo,
    ReplaceTwoByOne,
    /// <summary>The member stays idle long enough for the journal to write and flush the tail mark.</summary>
    Idle,
    Snapshot,
    SnapshotBeforeLast,
    /// <summary>The leader sends a snapshot that is ahead of the member's log.</summary>
    Install,
    /// <summary>A new leader sends a snapshot that contradicts the member's log.</summary>
    InstallOtherHistory,
}

/// <summary>The state of the data directory at the beginning of the search.</summary>
internal enum StorageOrigin
{
    /// <summary>The member has initialized the directory by starting once.</summary>
    Started,
    Empty,
    /// <summary>An import tool has written the superblock, but no server has started on the directory yet.</summary>
    Imported,
}

/// <summary>The bounds of a search.</summary>
/// <param name="Depth">The maximum number of steps in a history, after the prefix.</param>
/// <param name="Crashes">The maximum number of crashes in a history.</param>
internal sealed record SearchScope(int Depth, int Crashes)
{
    public StorageStep[] Steps { get; init; } = [.. Enum.GetValues<StorageStep>().Except([StorageStep.BeginAppend])];

    /// <summary>The steps with which every history begins.</summary>
    public StorageStep[] Prefix { get; init; } = [];

    /// <summary>Whether the search also injects one <see cref="Corruption"/> per history, after any one of the crashes.</summary>
    public bool Corrupts { get; init; } = true;

    public StorageOrigin Origin { get; init; }

    public bool IsSingleServer { get; init; }

    /// <summary>The size of the membership. A large one spreads each superblock slot over several sectors, so that it can tear.</summary>
    public int MembershipBytes { get; init; }

    public SuperblockState FirstSuperblock => new()
    {
        Ensemble = 7,
        DiskId = StorageHarness.DiskId,
        Starts = 1,
        Membership = [.. Enumerable.Range(1, MembershipBytes).Select(static value => (byte)value)],
    };
}
