using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Members;

/// <summary>
/// Detects log entries that another process proposed under this server's id, which would make the state machine skip this process's
/// proposals. The other process is either an earlier run that a rolled-back disk has no record of
/// (docs/design/proposals.md#starts-that-a-disk-has-forgotten), or a joining server with the same id and a different disk.
/// </summary>
internal sealed class IncarnationCheck(ServerContext context, Lifecycle lifecycle, ProposalForwarder forwarder, Proposer proposer)
{
    /// <summary>
    /// Starts a new incarnation if the command reveals a disk rollback: another process proposed it with this disk id and an equal or
    /// higher start count. Call this before applying the command, so that its result is not sent to one of this process's clients.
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
        Restart(context.HardState.State.After(other.Starts), effects);
    }

    /// <summary>
    /// Begins a new incarnation if a server with another disk proposes under this id. The state machine keeps one proposal sequence per id,
    /// so it would skip all further proposals of the current incarnation as gaps. Call this before the command is applied.
    /// </summary>
    public void RestartIfDisplaced(in Command command, Effects effects)
    {
        if (command.Origin != context.Settings.Id || command.Kind is not (CommandKind.CreateSession or CommandKind.Attach))
            return;
        var own = context.Incarnation;
        if (command.Incarnation.DiskId == own.DiskId || context.Machine.LastStartOf(command.Origin, own.DiskId) != own.Starts)
            return;
        context.Trace.Log(LogSeverity.Warning, 0,
            $"Another server with the id {command.Origin} has served clients. If it is still running, stop it or give it an unused id.");
        Restart(context.HardState.State, effects);
    }

    private void Restart(SuperblockState state, Effects effects)
    {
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
