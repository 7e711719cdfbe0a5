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
    /// Whether the journal may be written now. A new format version must first be durable in the superblock, to lock out older binaries
    /// (docs/design/storage.md#format-versions). Writes also wait while a snapshot from the leader is being installed, because the next
    /// journal segment is reserved for the entries after that snapshot.
    /// </summary>
    private bool MayWrite =>
        context.HardState.IsDurable(HardStateChange.Format) && !context.HardState.IsWritten(HardStateChange.ReceivedSnapshot);

    /// <summary>Sets the index after which journal writes resume, following recovery or the installation of a snapshot.</summary>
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
    /// With forceSync=no, reports entries to Raft as flushed without waiting for the disk, unless too many bytes are unflushed or the
    /// server is stopping. The entries are handed to the journal first, because once reported they may be applied and evicted from memory.
    /// </summary>
    public void ReportUnflushedAsFlushed()
    {
        if (context.Settings.FlushBeforeReply)
            return;
        Append();
        if (context.Journal.PendingBytes <= context.Limits.UnflushedBytes && !_raft.IsStopping)
            _raft.Flushed(_raft.Log.Last, _raft.Log.LastTerm);
    }

    /// <summary>Handles a completed journal write or flush, and tells Raft how far the log is durable.</summary>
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
