using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>
/// Followers that need entries which are not in memory any more. They get them from the journal, or a snapshot if the journal does not have
/// them either (docs/design.md#catching-up). The server reads both.
/// </summary>
internal sealed partial class Raft
{
    /// <summary>
    /// Returns the number of unacknowledged entries up to which more are sent to a follower that is catching up, which is also the largest
    /// number in one frame: half of what a ring holds.
    /// </summary>
    public static int CatchUpEntries(Limits limits) => (limits.LogRingEntries + NoOpEntries) / 2;

    /// <summary>
    /// Sends a frame of at least one entry, which is full or ends where there is no more to read. It is dropped if the follower does not
    /// wait for it any more.
    /// </summary>
    public void CaughtUp(ServerId to, CatchUpFrame frame, Effects effects)
    {
        Invariant.Holds(frame.Count > 0);
        if (_repairs[to.Value])
        {
            _repairs[to.Value] = false;
            effects.Send(to, frame.Seal(effects, PeerKind.RepairEntries, Identity, Term, Committed, _round));
            return;
        }
        if (Role != Role.Leader || _progress[to.Value] is not { State: ProgressState.Journal, IsPaused: true } peer)
            return;
        if (frame.First > peer.Next || frame.Last < peer.Next)
        {
            peer.ProbeAgain();   // it has advanced since, or was set back
            return;
        }
        effects.Send(to, frame.Seal(effects, PeerKind.Append, Identity, Term, Committed, _round));
        peer.AppendRound = _round;
        peer.Inflights.Add(frame.Last, frame.EntryBytes);
        peer.Next = frame.Last.Next;
        Invariant.Holds(peer.Match < peer.Next);
        peer.IsPaused = false;   // more is read as far as the window allows
    }

    /// <summary>Records that a follower has installed the snapshot that covers the log up to an index.</summary>
    public void SnapshotDone(ServerId to, LogIndex index)
    {
        if (Role == Role.Leader && _progress[to.Value] is { State: ProgressState.Snapshot } peer)
            peer.BecomeProbe(index.Next);
    }

    /// <summary>Returns the next entry for a follower that answers and is still catching up; the largest index for all others.</summary>
    public LogIndex CatchesUpFrom(ServerId id, ClockReading now) =>
        Role == Role.Leader && _progress[id.Value] is { State: ProgressState.Probe or ProgressState.Journal } peer
            && now.Instant - peer.HeardAt < ElectionTimeout ? peer.Next : LogIndex.Max;

    /// <summary>Returns whether a member waits for a snapshot. The journal may have what it lacks by now.</summary>
    public bool AwaitsSnapshot(ServerId id) => Role == Role.Leader && _progress[id.Value] is { State: ProgressState.Snapshot };

    /// <summary>
    /// Records that a portion of a snapshot has arrived. The ensemble makes progress, although nothing is committed
    /// (docs/design.md#leaders-without-progress).
    /// </summary>
    public void SnapshotAdvanced() => _stalledSince = Instant.Never;

    /// <summary>Records that neither journal nor snapshot could be sent. The next answer to a heartbeat starts another attempt.</summary>
    public void CatchUpFailed(ServerId to)
    {
        if (Role != Role.Leader || _progress[to.Value] is not { State: ProgressState.Journal or ProgressState.Snapshot } peer)
            return;
        peer.BecomeProbe(peer.Next);
        peer.IsPaused = true;
    }

    /// <summary>
    /// Returns whether a snapshot that ends at a position would advance this member. If the log holds the position already, all entries up
    /// to it are committed, and no snapshot is needed.
    /// </summary>
    public bool ConsiderSnapshot(in LogPosition position)
    {
        if (position.Index <= Committed || IsImportRejected)
            return false;
        if (position.Index > Log.Last || Log.PositionAt(position.Index) != position)
            return true;
        CommitThrough(position.Index);
        return false;
    }

    /// <summary>Continues the log after a durable snapshot that has replaced the state (docs/design.md#installed-snapshots).</summary>
    public void Installed(in LogPosition position, WallTime time, Membership membership, ClockReading now)
    {
        Invariant.Holds(position.Index > Committed && position.Term <= Term);
        Log.Reset(position.Index, position.Term, position.Chain, time);
        Time.SkipEntries();
        _flushed = Committed = Applied = position.Index;
        IsImportRejected = false;          // if the superblock named the snapshot before the rejection
        _responseFlags = ResponseFlags.None;   // they concern the replaced log
        ResetMembership(membership, now);
        CompleteRepair();
        if (Leader == default)
            return;
        _received = position.Index;
        _answerPending = true;
    }

    private void CatchUp(Progress peer)
    {
        Invariant.Holds(Role == Role.Leader && !peer.IsPaused);
        if (replica.JournalHas(peer.Next))
        {
            peer.BecomeJournal();
            replica.ReadJournal(peer.Id, peer.Next);
        }
        else
        {
            peer.BecomeSnapshot();
            replica.SendSnapshot(peer.Id);
        }
    }
}
