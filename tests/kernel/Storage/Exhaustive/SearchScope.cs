using Quorate.Kernel.Storage;

namespace Quorate.Tests.Storage;

/// <summary>What Raft and the checkpointer ask of a member's storage. Unless noted, a step ends when the disk is idle.</summary>
internal enum StorageStep
{
    AppendOne,
    AppendTwo,
    /// <summary>Appends an entry, and leaves the first disk requests in flight during the next step.</summary>
    BeginAppend,
    /// <summary>A new leader is elected with the same log as the member, and appends an entry.</summary>
    NewLeader,
    /// <summary>A new leader has the first of the entries that the member lacks, and appends another one.</summary>
    NewLeaderAhead,
    /// <summary>A new leader replaces the member's last entry.</summary>
    ReplaceOne,
    ReplaceOneByTwo,
    ReplaceTwoByOne,
    /// <summary>Nothing is written until the tail mark is flushed.</summary>
    Idle,
    Snapshot,
    SnapshotBeforeLast,
    /// <summary>The leader sends a snapshot that is ahead of the member's log.</summary>
    Install,
    /// <summary>A new leader sends a snapshot that contradicts the member's log.</summary>
    InstallOtherHistory,
}

/// <summary>The data directory with which a history begins.</summary>
internal enum StorageOrigin
{
    /// <summary>A member has completed its first start.</summary>
    Started,
    Empty,
    /// <summary>An import tool has written the superblock, with a start count of zero.</summary>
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

    /// <summary>Whether a <see cref="Corruption"/> also happens, after any one of the crashes.</summary>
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
