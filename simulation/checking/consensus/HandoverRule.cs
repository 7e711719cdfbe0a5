namespace Quorate.Simulation.Checking;

/// <summary>
/// The checker of members that cannot apply entries (kernel/docs/design/consensus.md#leaders-that-cannot-apply). A leader hands over to a
/// healthy majority when it has applied nothing for a long time, although committed entries wait and its snapshot makes no progress. A
/// member whose snapshot has blocked it for two election timeouts starts no election until it applies again.
/// </summary>
internal sealed class HandoverRule(World world) : MemberChecker
{
    /// <param name="Committed">The last entry that the member knows to be committed.</param>
    /// <param name="Since">The end of the first batch without progress while a committed entry waits; null if none waits.</param>
    /// <param name="IsUnfit">Whether the member has had the time to notice that it cannot apply.</param>
    private record struct Stall(LogIndex Committed = default, TrueTime? Since = null, bool IsUnfit = false);

    private readonly Stall[] _stalls = new Stall[world.Scenario.Servers];
    private TrueTime _obstructedAt;   // when a role last changed, or the leader could not hand over

    /// <summary>Resets the stall timer when a snapshot disk request completes, because that counts as progress.</summary>
    public override void Reads(MemberComputer member, in Input input)
    {
        if (input.Kind == InputKind.DiskDone && DiskTickets.OwnerOf(new(input.Subject)) == DiskFileKind.Snapshot)
            _stalls[member.Node].Since = null;
    }

    /// <summary>Records that a member has ended a batch.</summary>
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

    /// <summary>Returns whether the healthy followers of a leader are a majority without it. A failpoint can delay any member.</summary>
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
