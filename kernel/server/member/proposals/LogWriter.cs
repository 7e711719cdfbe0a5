using Quorate.Kernel.Consensus;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Members;

/// <summary>Writes the entries of the log to the journal, and tells consensus when they are durable.</summary>
internal sealed partial class LogWriter(ServerContext context, ProposalForwarder forwarder)
{
    private readonly Raft _raft = context.Raft;
    private LogIndex _written;   // the last entry passed to the journal

    /// <summary>When the journal has to be written even without new entries.</summary>
    public Instant Deadline => MayWrite ? context.Journal.Deadline : Instant.Never;

    /// <summary>
    /// Whether the superblock allows new records. A new format version must be durable first, to lock out older binaries
    /// (docs/design/storage.md#format-versions). Writes also wait while a received snapshot is installed, because the next segment belongs
    /// to the log after that snapshot.
    /// </summary>
    private bool MayWrite =>
        context.HardState.IsDurable(HardStateChange.Format) && !context.HardState.IsWritten(HardStateChange.ReceivedSnapshot);

    /// <summary>Continues after the last entry that recovery found, or that a received snapshot contains.</summary>
    public void ContinueAfter(LogIndex last) => _written = last;

    /// <summary>Writes the entries appended in this batch in one request.</summary>
    public void Submit(Effects effects)
    {
        Append();
        if (MayWrite)
            context.Journal.Submit(context.Now.Instant, effects);
    }

    private void Append()
    {
        for (; _written < _raft.Log.Last; _written = _written.Next)
        {
            var entry = _raft.Log[_written.Next];
            context.Journal.Append(entry.Index, entry.Term, entry.Time, _raft.Committed, entry.Chain, entry.Body);
            forwarder.Logged(entry);
        }
    }

    /// <summary>Removes the entries after <paramref name="keep"/> from the journal, before consensus truncates its log.</summary>
    public void Truncate(in LogPosition keep)
    {
        Invariant.Holds(keep.Index >= _raft.Committed);
        if (_written <= keep.Index)
            return;   // the truncated entries are from this batch and have not been passed to the journal
        context.Journal.TruncateAfter(keep);
        _written = keep.Index;
    }

    /// <summary>
    /// Treats appended entries as flushed while few bytes are unflushed (forceSync=no). The journal is updated first, because a counted
    /// entry is applied and may then be dropped from memory. Beyond the limit and during a stop, entries wait for the disk.
    /// </summary>
    public void CountUnflushed()
    {
        if (context.Settings.FlushBeforeReply)
            return;
        Append();
        if (context.Journal.PendingBytes <= context.Limits.UnflushedBytes && !_raft.IsStopping)
            _raft.Flushed(_raft.Log.Last, _raft.Log.LastTerm);
    }

    /// <summary>Processes a disk completion.</summary>
    public void Completed(DiskTicket ticket, DiskOutcome outcome)
    {
        var journal = context.Journal;
        var before = journal.FlushedIndex;
        journal.Completed(ticket, outcome);
        if (journal.FlushedIndex > before)
            context.Front.Statistics.Flushes.Add(context.Now.Instant - journal.SubmittedAt);
        _raft.Flushed(journal.FlushedIndex, journal.FlushedTerm);
    }
}
