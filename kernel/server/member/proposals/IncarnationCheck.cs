using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Members;

/// <summary>
/// The check for starts that the disk has forgotten, because it went back to an older copy. The machine would skip this member's proposals
/// as duplicates of theirs (docs/design.md#starts-that-a-disk-has-forgotten).
/// </summary>
internal sealed class IncarnationCheck(ServerContext context, ProposalForwarder forwarder, Proposer proposer)
{
    /// <summary>
    /// Begins a new incarnation if another process proposed a command under the present one or a later one. Call it before the command is
    /// applied, so that no client gets its result.
    /// </summary>
    public void Review(in Command command, Effects effects)
    {
        var (own, other) = (context.Incarnation, command.Incarnation);
        if (command.Origin != context.Settings.Id || other.DiskId != own.DiskId || other.Starts < own.Starts || forwarder.IsOwn(command))
            return;
        context.Trace.Log(LogSeverity.Warning, 0,
            $"The log has requests from start {other.Starts} of this member, which its data folder does not know: "
            + "the folder went back to an older copy. This member continues with the data of the others. "
            + "If more than one folder went back, check the newest writes: they may be lost.");
        var state = context.HardState.State.After(other.Starts);
        state = state with { Starts = state.Starts + 1 };
        context.HardState.Write(HardStateChange.Start, state, effects);
        context.Front.CloseAll(effects);
        forwarder.Clear();
        context.Incarnation = own with { Starts = state.Starts };
        context.OpenFront(proposer);
        context.Followed = default;
    }
}
