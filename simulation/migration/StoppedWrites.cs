namespace Quorate.Simulation.Checking;

/// <summary>Checks that a member that has applied a StopWrites entry never replies to a client again, even after a restart.</summary>
/// <remarks>The model skips all changes after the entry, so the other checkers notice a write that still takes effect.</remarks>
internal sealed class StoppedWrites : MemberChecker
{
    private LogIndex _stop = LogIndex.Max;

    /// <summary>Whether any member has applied a StopWrites entry. From then on no client is served and no session expires.</summary>
    public bool HaveStopped => _stop != LogIndex.Max;

    /// <inheritdoc/>
    public override void CutOver(LogIndex start, bool losesWrites) => _stop = LogIndex.Max;

    /// <inheritdoc/>
    public override void Applied(ServerId member, in AppliedEntry entry)
    {
        if (entry.Command.Kind == CommandKind.StopWrites && !HaveStopped)
            _stop = entry.Index;
    }

    /// <summary>
    /// Reports a violation if the member replies to a client after having applied the StopWrites entry in an earlier batch.
    /// </summary>
    public override void Replies(MemberComputer member, ClientLink? link, ReadOnlySpan<byte> frames)
    {
        if (link is not null && member.BeforeBatch.Applied >= _stop)
            Report($"Member {member.Id} answers a client, although it has applied entry {_stop}, which stopped all writes.");
    }
}
