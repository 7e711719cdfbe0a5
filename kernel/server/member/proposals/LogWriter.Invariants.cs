namespace Quorate.Kernel.Members;

internal sealed partial class LogWriter
{
    /// <summary>Checks that the journal and consensus agree on the end of the log, and on its durable part.</summary>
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
