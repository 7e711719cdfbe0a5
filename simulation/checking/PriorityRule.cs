namespace Quorate.Simulation.Checking;

/// <summary>
/// The checker of hand-overs by priority (kernel/docs/design.md#priorities). They go upwards only, and a leader lets a probation pass after
/// its election, and between two attempts with the same successor. So the leadership does not flap.
/// </summary>
internal sealed class PriorityRule(World world) : Checker
{
    private readonly Dictionary<(ServerId Leader, ServerId Successor), Instant> _probationFrom = [];   // without a successor: for all

    /// <inheritdoc/>
    public override void Became(ServerId member, Role role, Term term, ServerId leader) =>
        _probationFrom[(member, default)] = ClockOf(member);

    /// <summary>Checks a hand-over when it begins.</summary>
    public void HandsOver(ServerId member, ServerId to)
    {
        var (leader, successor) = (world.Members[world.NodeOf(member)], world.Members[world.NodeOf(to)]);
        var from = Instant.Later(_probationFrom[(member, default)], _probationFrom.GetValueOrDefault((member, successor.Id)));
        if (successor.Settings.Priority <= leader.Settings.Priority)
            Report($"Member {member} hands over to member {successor.Id}, whose priority is not higher.");
        else if (ClockOf(member) - from < 10 * leader.Settings.ElectionTimeout)
            Report($"Member {member} hands over to member {successor.Id} without a probation, so the leadership can flap.");
        _probationFrom[(member, successor.Id)] = ClockOf(member);
    }

    private Instant ClockOf(ServerId member) => world.Members[world.NodeOf(member)].Clock.Read(world.Now).Instant;
}
