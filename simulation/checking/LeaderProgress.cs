using Quorate.Kernel;
using Quorate.Simulation.Times;

namespace Quorate.Simulation.Checking;

/// <summary>
/// The checker of leader progress. A leader that a connected majority follows must commit its log entries or step down
/// (kernel/docs/design.md#leaders-without-progress, S-25). If its heartbeats arrive but its entries do not, it prevents the election of a
/// better leader.
/// </summary>
/// <remarks>
/// The state is checked once per second. The time counts while all of these hold: the same leader in the same term, a log entry beyond the
/// last committed one, and the same healthy connected majority, whose members all follow the leader. Any commit, any change of role and any
/// interruption of the majority resets it.
/// </remarks>
internal sealed class LeaderProgress(World world) : Checker
{
    private LogIndex _committed;
    private TrueTime _since = TrueTime.Never;

    /// <summary>
    /// Returns how long a leader may stay without progress. It steps down after two of its current election timeouts. The rest allows for
    /// the time to notice this and for a slow clock.
    /// </summary>
    public static TimeSpan ProgressTimeout(Server leader) => 4 * leader.ElectionTimeout + TimeSpan.FromSeconds(1);

    /// <inheritdoc/>
    public override void CutOver(LogIndex start, bool losesWrites) => _committed = start;

    /// <inheritdoc/>
    public override void Became(ServerId member, Role role, Term term, ServerId leader) => _since = TrueTime.Never;

    /// <inheritdoc/>
    public override void Committed(ServerId member, LogIndex index, Term term, ulong chain)
    {
        if (index > _committed)
            (_committed, _since) = (index, TrueTime.Never);
    }

    /// <inheritdoc/>
    public override void Inspect(TrueTime now)
    {
        if (world.Leader is not { } leader || leader.Server!.LogEnd <= _committed || !IsFollowed(leader))
            _since = TrueTime.Never;
        else if (_since == TrueTime.Never || _since < world.QuorumHealth.Since)
            _since = now;
        else if (now - _since > ProgressTimeout(leader.Server))
            Report($"Member {leader.Id} leads term {leader.Term} and has a healthy majority, but " +
                $"since {_since} nothing was committed after entry {_committed}, and its log ends at entry {leader.Server.LogEnd}.");
    }

    private bool IsFollowed(MemberComputer leader)
    {
        if (world.QuorumHealth.Since == TrueTime.Never)
            return false;
        foreach (var member in world.Members)
            if (world.QuorumHealth.IsInMajority(member) && (member.Term, member.KnownLeader) != (leader.Term, leader.Id))
                return false;
        return true;
    }
}
