namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks format upgrades. A cluster adopts the newest format only after every member has run the newest release, and only at bootstrap or
/// on a member that an operator asked to commit the upgrade. The previous release never uses the newest format. A member writes its journal
/// in the newest format only once its superblock prevents the previous release from starting.
/// </summary>
internal sealed class FormatRule(World world) : MemberChecker
{
    private readonly (bool HasRunNewest, bool KeepsPreviousOut)[] _members = new (bool, bool)[world.Scenario.Servers];
    private bool _isFounded;

    /// <summary>The members that an operator has asked to commit the format upgrade.</summary>
    public HashSet<ServerId> AskedToCommit { get; } = [];

    /// <summary>Whether any member has used the newest format version, which the previous release cannot read.</summary>
    public bool IsUpgraded { get; private set; } = world.Scenario.ZooKeeper is not null;

    /// <summary>
    /// Returns whether the previous release would reject a member's superblock. With <paramref name="isDurable"/>, only flushed bytes
    /// count.
    /// </summary>
    public static bool KeepsPreviousOut(MemberComputer member, bool isDurable) =>
        member.Disk.Files.FirstOrDefault(static file => file.Name.Kind == DiskFileKind.Superblock) is { } file
        && (isDurable ? file.Flushed() : file.Read(0, file.Length).Span.ToArray()) is var bytes
        && Enumerable.Range(0, 2).Any(slot => SuperblockImage.Read(bytes, slot, out _) == BlockCondition.Newer);

    /// <inheritdoc/>
    public override void Started(ServerId member)
    {
        var node = world.NodeOf(member);
        _members[node] = (_members[node].HasRunNewest || !world.Members[node].RunsPreviousRelease, false);
    }

    /// <inheritdoc/>
    public override void Became(ServerId member, Role role, Term term, ServerId leader) => _isFounded |= role == Role.Leader;

    /// <inheritdoc/>
    public override void CutOver(LogIndex start, bool losesWrites) => (_isFounded, IsUpgraded) = (false, false);

    public override void BatchEnded(MemberComputer member) => Check(member, request: default);

    public override void DiskRequested(MemberComputer member, in Effect request, ReadOnlySpan<byte> bytes) => Check(member, request);

    private void Check(MemberComputer member, in Effect request)
    {
        if (member.Server!.Identity.Format != FormatVersion.ForTests)
            return;
        if (member.RunsPreviousRelease || (!IsUpgraded && (HasOldMember(member) || (_isFounded && !AskedToCommit.Contains(member.Id)))))
            Report($"Member {member.Id} uses format version {FormatVersion.ForTests} before all members could follow a commit.");
        if (!IsUpgraded && _isFounded)
            world.Counts.Fired(FaultClass.Upgrade);
        IsUpgraded = true;
        ref var isKeptOut = ref _members[member.Node].KeepsPreviousOut;
        if (request is { Kind: EffectKind.DiskWrite, Place.File.Kind: DiskFileKind.Journal } && !member.Disk.MayHaveLostData
            && !(isKeptOut = isKeptOut || KeepsPreviousOut(member, isDurable: true)))
            Report($"Member {member.Id} writes its journal in format version {FormatVersion.ForTests}, which its superblock lacks.");
    }

    private bool HasOldMember(MemberComputer member) => world.Members.Any(it => !_members[it.Node].HasRunNewest
        && (!world.Scenario.ChangesMembers || member.Server!.Raft.Membership.Find(it.Id) is not null));
}
