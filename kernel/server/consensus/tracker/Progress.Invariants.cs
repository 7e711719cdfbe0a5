namespace Quorate.Kernel.Consensus;

internal sealed partial class Progress
{
    public void CheckInvariants(LogIndex logEnd)
    {
        Invariant.Holds(Match < Next && Next <= logEnd.Next && Received <= logEnd);
        Inflights.CheckInvariants(Match, Next);
        if (State is ProgressState.Probe or ProgressState.Snapshot)
            Invariant.Holds(Inflights.Count == 0);
        if (State is ProgressState.Snapshot)
            Invariant.Holds(IsPaused);
        if (State is ProgressState.Journal)
            Invariant.Holds(JournalFrom <= Next);
    }
}
