using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>
/// The callbacks through which Raft accesses the rest of the server: the journal, snapshots, entry contents and state digests.
/// </summary>
internal interface IReplica
{
    /// <summary>
    /// Removes the journal entries after <paramref name="keep"/>, because they conflict with the leader's log. They are still in the
    /// in-memory log during the call. A flush that is already in flight must not mark any later index as durable, because it covers the
    /// removed entries and not their replacements.
    /// </summary>
    void Truncating(in LogPosition keep);

    /// <summary>Decodes the new membership from the given entry body. Returns null if the entry is not a membership change.</summary>
    Membership? MembershipIn(ReadOnlySpan<byte> body);

    /// <summary>This member's applied index, and the digest of its state machine at that index.</summary>
    (LogIndex Applied, Digest Digest) State { get; }

    /// <summary>
    /// Returns the state machine's digest as of the given index; null if that entry is not applied yet or its digest is no longer kept.
    /// </summary>
    Digest? StateAt(LogIndex index);

    /// <summary>
    /// Reports a follower's applied index and state digest. If this member had a different digest at that index, the replicas have
    /// diverged.
    /// </summary>
    void PeerState(ServerId peer, LogIndex applied, Digest digest);

    /// <summary>
    /// Returns whether a follower can be caught up from the journal starting at the given index. This requires both that entry and the log
    /// position of its predecessor, which an append message must carry.
    /// </summary>
    bool JournalHas(LogIndex index);

    /// <summary>
    /// Starts reading the journal at <paramref name="from"/>, for a follower that needs entries that are no longer in memory. The server
    /// reports the result by calling <see cref="Raft.CaughtUp"/> or <see cref="Raft.CatchUpFailed"/>.
    /// </summary>
    void ReadJournal(ServerId to, LogIndex from);

    /// <summary>
    /// Starts sending a snapshot to the given follower. The server reports the result by calling <see cref="Raft.SnapshotDone"/> or
    /// <see cref="Raft.CatchUpFailed"/>.
    /// </summary>
    void SendSnapshot(ServerId to);
}
