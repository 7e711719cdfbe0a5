namespace Quorate.Kernel.Members;

internal sealed partial class LogWriter
{
    /// <summary>Checks that the journal and Raft agree on the last log index and the last flushed index.</summary>
    public void CheckInvariants()
    {
        Invariant.Holds(_written == _raft.Log.Last);
        if (context.Settings.FlushBeforeReply)
            Invariant.Holds(_raft.FlushedIndex == context.Journal.FlushedIndex);
        else
            Invariant.Holds(_raft.FlushedIndex >= context.Journal.FlushedIndex);
        if (MayWrite)
            context.Journal.CheckSubmitted(_raft.Log.LastPosition, context.Now.Instant);
    }
}
