using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Members;

/// <summary>
/// The check for starts that the disk has forgotten, because it went back to an older copy. The machine would skip this member's proposals
/// as duplicates of theirs (docs/design/proposals.md#starts-that-a-disk-has-forgotten).
/// </summary>
internal sealed class IncarnationCheck(ServerContext context, Lifecycle lifecycle, ProposalForwarder forwarder, Proposer proposer)
{
    /// <summary>
    /// Begins a new incarnation if another process proposed a command under the present one or a later one. Call it before the command is
    /// applied, so that no client gets its result.
    /// </summary>
    public void RestartIfForgotten(in Command command, Effects effects)
    {
        if (!IsOfForgottenStart(command))
            return;
        var other = command.Incarnation;
        context.Trace.Log(LogSeverity.Warning, 0,
            $"The log has requests from start {other.Starts} of this member, which its data directory has no record of: "
            + "the directory was rolled back to an older copy. This member continues with the other members' data. "
            + "If more than one directory was rolled back, check the latest writes: they may be lost.");
        var state = context.HardState.State.After(other.Starts);
        context.HardState.Write(HardStateChange.Start, state with { Starts = state.Starts + 1 }, effects);
        lifecycle.BeginIncarnation(proposer, effects);
        forwarder.Clear();
    }

    private bool IsOfForgottenStart(in Command command)
    {
        var isOfThisDisk = command.Origin == context.Settings.Id && command.Incarnation.DiskId == context.Incarnation.DiskId;
        return isOfThisDisk && command.Incarnation.Starts >= context.Incarnation.Starts && !forwarder.IsOwn(command);
    }
}
