namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks that members that cannot apply entries give up leadership (kernel/docs/design/consensus.md#leaders-that-cannot-apply). A leader
/// with a healthy majority of followers must hand over if committed entries have long waited to be applied and its snapshot makes no
/// progress. A member whose snapshot has kept it from applying for two election timeouts must start no election until it applies again.
/// </summary>
internal sealed class HandoverRule(World world) : MemberChecker
{
    /// <param name="Committed">The last entry that the member knows to be committed.</param>
    /// <param name="Since">
    /// When the current stall began; null if there is none. A stall begins when a batch ends with committed entries unapplied. It ends when
    /// the member applies an entry, installs a snapshot or completes a snapshot disk request.
    /// </param>
    /// <param name="IsUnfit">
    /// Whether a snapshot has blocked the member from applying for so long that the member must not start an election.
    /// </param>
    private record struct Stall(LogIndex Committed = default, TrueTime? Since = null, bool IsUnfit = false);

    private readonly Stall[] _stalls = new Stall[world.Scenario.Servers];
    private TrueTime _obstructedAt;   // the last time that a member changed its role, or that a handover was impossible

    /// <summary>Resets the stall timer when a snapshot disk request completes, because that counts as progress.</summary>
    public override void Reads(MemberComputer member, in Input input)
    {
        if (input.Kind == InputKind.DiskDone && DiskTickets.OwnerOf(new(input.Subject)) == DiskFileKind.Snapshot)
            _stalls[member.Node].Since = null;
    }

    /// <summary>Tracks how long the member has had committed entries that it has not applied.</summary>
    public override void BatchEnded(MemberComputer member)
    {
        ref var stall = ref _stalls[member.Node];
        var server = member.Server!;
        if (stall.Committed <= server.Machine.AppliedIndex)
        {
            stall.Since = null;
            return;
        }
        stall.Since ??= world.Now;
        var stalledFor = member.Clock.Read(world.Now).Instant - member.Clock.Read(stall.Since.Value).Instant;
        stall.IsUnfit |= server.Machine.Tree.IsSnapshotBehind && stalledFor > 2 * server.ElectionTimeout + member.Settings.ElectionTimeout;
    }

    /// <inheritdoc/>
    public override void Started(ServerId member) => _stalls[world.NodeOf(member)] = default;

    /// <inheritdoc/>
    public override void Committed(ServerId member, LogIndex index, Term term, ulong chain) =>
        _stalls[world.NodeOf(member)].Committed = index;

    /// <inheritdoc/>
    public override void Applied(ServerId member, in AppliedEntry entry) => Progressed(member);

    /// <inheritdoc/>
    public override void Installed(ServerId member, LogIndex index, Zxid zxid, Digest digest) => Progressed(member);

    /// <inheritdoc/>
    public override void Became(ServerId member, Role role, Term term, ServerId leader)
    {
        _obstructedAt = world.Now;
        if (role == Role.Candidate && _stalls[world.NodeOf(member)].IsUnfit)
            Report($"Member {member} starts an election, although it has not applied since its snapshot blocked it.");
    }

    /// <inheritdoc/>
    public override void Inspect(TrueTime now)
    {
        if (world.Leader is not { } leader || !CouldHandOver(leader))
        {
            _obstructedAt = now;
            return;
        }
        if (_stalls[leader.Node].Since is not { } stalledSince)
            return;
        var possibleSince = TrueTime.Later(_obstructedAt, TrueTime.Later(world.QuorumHealth.Since, leader.PausedUntil));
        var since = TrueTime.Later(stalledSince, possibleSince);
        if (since + world.Liveness.HandoverLimit < now)
            Report($"Since {since} member {leader.Id} has led a healthy majority, but has applied none of its committed entries.");
    }

    /// <summary>
    /// Returns whether the given leader's healthy followers form a majority without it, so that a handover can be expected. Returns false
    /// while any failpoint is enabled, because a failpoint can delay any member.
    /// </summary>
    private bool CouldHandOver(MemberComputer leader)
    {
        if (world.Scenario.ChangesMembers || world.Members.Any(static member => member.Switches.IsAnyEnabled))
            return false;
        var followers = world.Members.Count(member => member != leader && member.KnownLeader == leader.Id
            && world.QuorumHealth.IsInMajority(member) && world.Network.IsClear(leader.Node, member.Node));
        return followers > world.Scenario.Members / 2;
    }

    private void Progressed(ServerId member)
    {
        ref var stall = ref _stalls[world.NodeOf(member)];
        stall = new(stall.Committed);
    }
}
