using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Members;

internal sealed partial class LeaderHousekeeping
{
    /// <summary>Compares the leader's session timers and pending deletions with its log.</summary>
    public void CheckInvariants()
    {
        if (!_raft.IsEstablishedLeader || context.Machine.WritesAreStopped)
            return;
        context.Front.Expiry.CheckInvariants(context.Machine.Sessions, isLogApplied: _raft.UnappliedCount == 0, context.Now.Instant);
        var deletions = 0;
        for (var index = _raft.Applied.Next; index <= _raft.Log.Last; index = index.Next)
            deletions += CommandCodec.Read(_raft.Log.PeekBody(index)).Kind == CommandKind.DeleteUnused ? 1 : 0;
        context.ContainerCleaner.CheckInvariants(deletions);
    }
}
