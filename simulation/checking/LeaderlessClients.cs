using Quorate.Kernel;
using Quorate.Simulation.Net;
using Quorate.Simulation.Times;

namespace Quorate.Simulation.Checking;

/// <summary>
/// The checker of clients without a leader. A member that stays without a leader must close all client connections, also new ones.
/// Otherwise a client would wait there without a reply, even if the other members work. A member of a healthy majority must keep its
/// clients during elections.
/// </summary>
/// <remarks>
/// The state is checked once per second. The time counts from the first check that finds the member without a leader. Any change of role,
/// term or leader, and any fault of the member, resets it.
/// </remarks>
internal sealed class LeaderlessClients(World world) : Checker
{
    /// <summary>How late a member may react, because of late timers and long batches.</summary>
    private static readonly TimeSpan Slack = TimeSpan.FromSeconds(2);

    private TrueTime _ledElsewhere;
    private readonly TrueTime[] _since = [.. world.Members.Select(static _ => TrueTime.Never)];

    /// <summary>Returns how long a client may wait at a member without a leader. The member's clock may be slow.</summary>
    public static TimeSpan WaitLimit(World world) =>
        world.Scenario.Settings.LeaderlessTimeout * 5 / 3 * Math.Max(1.1, 1 / (1 - world.Scenario.Drift / 1e6)) + Slack;

    /// <inheritdoc/>
    public override void Became(ServerId member, Role role, Term term, ServerId leader) => _since[world.NodeOf(member)] = TrueTime.Never;

    /// <inheritdoc/>
    public override void Inspect(TrueTime now)
    {
        foreach (var member in world.Members)
            if (!member.IsHealthy || member.Server!.State is not ServerState.Looking)
                _since[member.Node] = TrueTime.Never;
            else if (_since[member.Node] == TrueTime.Never)
                _since[member.Node] = now;
        // A leader outside the majority that some members can still hear prevents the others from electing a new one.
        foreach (var member in world.Members)
            if (member.IsHealthy && member.Leads && !world.QuorumHealth.IsInMajority(member))
                _ledElsewhere = now;
        var majoritySince = TrueTime.Later(world.QuorumHealth.Since, _ledElsewhere);
        foreach (var member in world.Members)
            if (world.QuorumHealth.IsInMajority(member))
                majoritySince = TrueTime.Later(majoritySince, TrueTime.Later(member.DiskStalledUntil, member.Switches.ForcedElectionAt));
        var timeout = WaitLimit(world) + 4 * world.Scenario.Settings.ElectionTimeoutMax;   // slow machines may need several elections
        foreach (var member in world.Members)
            if (member.IsHealthy && member.Server!.RefusesClients && world.QuorumHealth.IsInMajority(member)
                && now - majoritySince > timeout)
                Report($"Member {member.Id} refuses clients, although its majority has been healthy since {majoritySince}.");
        foreach (var link in world.Network.Clients)
            if (link.IsOpenAtMember && !world.Scenario.Settings.ReadOnlyMode)   // in read-only mode some clients are served
                Check(link, now);
    }

    private void Check(ClientLink link, TrueTime now)
    {
        var leaderless = _since[link.Member.Node];
        var since = TrueTime.Later(link.AskedAt, leaderless);
        if (since != TrueTime.Never && now - since > WaitLimit(world))
            Report($"Member {link.Member.Id} has had no leader since {leaderless}, and {link.Client.Name}, connected at {link.AskedAt}, "
                + "is still connected to it.");
    }
}
