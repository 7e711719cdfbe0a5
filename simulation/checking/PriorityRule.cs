using Quorate.Kernel;

namespace Quorate.Simulation.Checking;

/// <summary>
/// The checker of hand-overs by priority (kernel/docs/design.md#priorities). They go upwards only, and a leader lets a probation pass after
/// its election and after each of them. So the leadership does not flap.
/// </summary>
internal sealed class PriorityRule(World world) : Checker
{
    private readonly Instant[] _allowedAt = new Instant[world.Members.Length];

    /// <inheritdoc/>
    public override void Became(ServerId member, Role role, Term term, ServerId leader) => BeginProbation(world.NodeOf(member));

    /// <inheritdoc/>
    public override void Noted(ServerId member, NoteLevel level, string text)
    {
        if (!text.Contains("has a higher priority", StringComparison.Ordinal))
            return;
        var leader = world.MemberAt(world.NodeOf(member));
        var successor = world.MemberAt(world.NodeOf(leader.Server!.Raft.TransferTo));
        if (successor.Settings.Priority <= leader.Settings.Priority)
            Report($"Member {member} hands over to member {successor.Id}, whose priority is not higher.");
        else if (leader.Clock.Read(world.Now).Instant < _allowedAt[leader.Node])
            Report($"Member {member} hands over to member {successor.Id} without a probation, so the leadership can flap.");
        BeginProbation(leader.Node);
    }

    private void BeginProbation(int node) =>
        _allowedAt[node] = world.MemberAt(node).Clock.Read(world.Now).Instant + 10 * world.MemberAt(node).Settings.ElectionTimeout;
}
