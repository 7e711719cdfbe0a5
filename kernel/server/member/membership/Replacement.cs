using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Members;

/// <summary>
/// The state of an empty server that takes a member's place, from the moment it learns of the cluster until it first serves
/// (docs/design/membership.md#replacements). It also tells the operator what the server is waiting for.
/// </summary>
internal sealed class Replacement(ServerContext context, Lifecycle lifecycle)
{
    private const string PortsAreClosed = "Its client ports stay closed until it serves.";

    /// <summary>
    /// How many election timeouts may pass without a survey, and in total, before the operator is asked to act. A leader that accepts new
    /// disks surveys the servers every two election timeouts, and needs a few surveys.
    /// </summary>
    private const int UnsurveyedTimeoutsMax = 8, WaitTimeoutsMax = 60;

    private Instant _waitsSince = Instant.Never, _surveyedAt;
    private bool _hasWarned;

    /// <summary>Whether this server has met a cluster that lists its id, and has not served since.</summary>
    public bool IsPending => lifecycle.IsRecovered && context.HardState.Has(DiskMarks.Replacement);

    /// <summary>What the operator is told while no member of the cluster is connected.</summary>
    public static string LacksCluster =>
        "This server has replaced a member of a cluster that had data, and is waiting for that cluster. It will not help to start an "
        + $"empty one. {PortsAreClosed} Start the other members.";

    /// <summary>What the operator is told while the cluster lists this server without a disk id.</summary>
    public static string AwaitsDiskId => $"This server is waiting for the leader to record its data directory. {PortsAreClosed} "
        + "If this persists, run quorate status on another member.";

    /// <summary>Records that a cluster lists this empty server's id.</summary>
    public void Begin(Effects effects) => context.HardState.SetMark(DiskMarks.Replacement, isSet: true, effects);

    /// <summary>Records a survey by the leader's autopilot, which shows that the leader may accept this disk by itself.</summary>
    public void Surveyed() => _surveyedAt = context.Now.Instant;

    /// <summary>Continues to wait for the cluster of the given member. Returns the reason for the wait, and the remedy.</summary>
    public string WaitFor(ServerId member)
    {
        var now = context.Now.Instant;
        var fact = $"Member {member} belongs to a cluster where member {context.Settings.Id} has a different data directory.";
        var waiting = $"{fact} This server is waiting for the leader to accept its empty one. {PortsAreClosed}";
        if (_waitsSince == Instant.Never)
        {
            _waitsSince = _surveyedAt = now;
            context.Trace.Log(LogSeverity.Information, 0, waiting);
        }
        if (WhyNotAccepted(now) is not { } reason)
            return waiting;
        var obstacle = $"{waiting} {reason} Run quorate status on member {member}'s host for the next steps.";
        if (!_hasWarned)
            context.Trace.Log(LogSeverity.Warning, 0, obstacle);
        _hasWarned = true;
        return obstacle;
    }

    private string? WhyNotAccepted(Instant now)
    {
        var timeout = context.Raft.ElectionTimeout;
        if (now - _surveyedAt > UnsurveyedTimeoutsMax * timeout)
            return "Only a majority can accept it. If the leader runs an older release or has quorate.autopilot=false, "
                + $"run this on another member: quorate members replace {context.Settings.Id}.";
        if (now - _waitsSince > WaitTimeoutsMax * timeout)
            return "The leader must reach this server at the member's address, and no member may be connected to the previous one.";
        return null;
    }

    /// <summary>Ends the replacement once this server serves as a member, or has caught up and finds that it was removed.</summary>
    public void Advance(Effects effects)
    {
        if (!IsPending || !lifecycle.IsInEnsemble)
            return;
        var raft = context.Raft;
        var servesAsMember = lifecycle is { IsServing: true, Standing: Standing.Member };
        var isCaughtUp = raft.Leader != default && context.Machine.AppliedTerm == raft.Term && raft.Applied >= raft.CatchUpTarget;
        var isRemoved = isCaughtUp && raft.Membership.Find(context.Settings.Id) is null;
        if (isRemoved)
            context.Trace.Log(LogSeverity.Warning, 0,
                $"This server was removed from the cluster (members: {raft.Membership}) before it served. Stop it, or add it again.");
        if (servesAsMember || isRemoved)
            context.HardState.SetMark(DiskMarks.Replacement, isSet: false, effects);
    }
}
