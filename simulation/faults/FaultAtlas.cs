namespace Quorate.Simulation;

/// <summary>
/// Decides which members may suffer disk corruption, so that each entry stays intact on a majority of the voters. If the core (the majority
/// that is healed in the calm phase) still fails to converge, that is a server bug. Where the effect of corruption cannot be known in
/// advance, this class looks afterwards for proof that the injected faults destroyed committed data.
/// </summary>
/// <remarks>
/// No entry rots without a flush mark that covers it, as no server could detect its loss (kernel/docs/design.md#torn-tail-or-corruption).
/// Apart from that, the other members may suffer any corruption as long as the core is intact, because the core is that majority. Otherwise
/// a sector rots only if its content is flushed and intact on a majority without this member. And one voter of the core must stay
/// intact, since a corrupt server keeps only what lies before its corruption, though more may be intact
/// (kernel/docs/design.md#corrupt-members).
/// <para>
/// These checks hold only for the current state. A member with undetected corruption continues to acknowledge entries, and discards all
/// entries after the corruption when it restarts. If the intact voter missed those entries, they are lost. Only the disks can prove this.
/// </para>
/// </remarks>
internal sealed class FaultAtlas(World world) : Checker
{
    // Indexed by server id: the last entry that the member knew to be committed.
    private readonly LogIndex[] _knownCommitted = new LogIndex[byte.MaxValue + 1];
    // Indexed by server id: the newest entry that the member had written when it last started with new corruption.
    private readonly LogPosition[] _lost = new LogPosition[byte.MaxValue + 1];
    // Indexed by server id: the first entry that was missing from the middle of the member's log at its last start, if any.
    private readonly LogIndex?[] _gaps = new LogIndex?[byte.MaxValue + 1];
    private LogPosition _committed;

    /// <summary>
    /// Evidence that injected corruption has destroyed an entry that the cluster needs, or null. If set, a failure to make progress is not
    /// a violation.
    /// </summary>
    public Excuse? Loss { get; private set; }

    /// <summary>Whether corruption has spared all disks of the core, the majority that must make progress in the calm phase.</summary>
    private bool IsCoreIntact => !Core.Any(static member => member.Disk.Corruption.HasHappened);

    private IEnumerable<MemberComputer> Core => world.Members.Where(IsOfCore);

    private IEnumerable<MemberComputer> Voters => world.Members.Take(world.Scenario.Members);

    /// <summary>
    /// Returns whether the given corruption fault may hit the given member. A fault with unpredictable effects is allowed only outside the
    /// core majority, and only while the core's disks are intact.
    /// </summary>
    public bool MayCorrupt(Fault fault, MemberComputer member) => fault.IsEffectKnown || (IsCoreIntact && !IsOfCore(member));

    /// <summary>
    /// Returns whether corruption may have left a member unable to tell which entries it lost. Never true for a core member.
    /// </summary>
    public bool MayNotKnowLoss(MemberComputer member) => member.Disk.Corruption.HasHappened && !IsOfCore(member);

    /// <inheritdoc/>
    public override void Committed(ServerId member, LogIndex index, Term term, ulong chain)
    {
        _committed = index >= _committed.Index ? new(index, term, chain) : _committed;
        _knownCommitted[member.Value] = index > _knownCommitted[member.Value] ? index : _knownCommitted[member.Value];
    }

    /// <inheritdoc/>
    public override void CutOver(LogIndex start, bool losesWrites) => _committed = default;

    /// <inheritdoc/>
    public override void Wiped(ServerId member) => _knownCommitted[member.Value] = LogIndex.Zero;

    /// <summary>
    /// Returns whether bit rot may be injected into the given sector without causing data loss that the cluster cannot recover from.
    /// </summary>
    public bool MayRot(MemberComputer member, SimFile file, int sector)
    {
        // Spare journal sectors that no surviving flush mark proves to be flushed. A server would mistake their corruption for a torn tail,
        // and so not detect the loss.
        var durable = DurableLog.Of(member.Disk);
        if (file.Name.Kind == DiskFileKind.Journal && !durable.IsProven(file.Name.Number, sector))
            return false;
        if (file.Name.Kind == DiskFileKind.TailMark && member.Disk.Corruption.IsUndetected)
            return false;
        if (IsCoreIntact && !IsOfCore(member))
            return true;
        var others = Voters.Where(other => other != member).ToList();
        var keepsGoodCopy = others.Exists(other => IsOfCore(other) && !other.Disk.Corruption.HasHappened);
        if (!keepsGoodCopy)
            return false;
        if (file.Name.Kind == DiskFileKind.Snapshot)
            return durable.EndOf(file.Name.Number) is not { } end
                || IsMajority(others.Count(other => DurableLog.Of(other.Disk).HasAllUpTo(end)));
        var offset = sector * SimFile.SectorBytes;
        if (file.Name.Kind != DiskFileKind.Journal)
            // Superblock or tail mark: only the second slot may be corrupted, so that the first copy stays intact.
            return offset >= TailMarkState.SlotDistance;
        if (offset < SegmentHeader.RecordsAt)
            return IsRedundantHeader(file, offset);
        var elsewhere = others.ConvertAll(HasEntry);
        return durable.EntriesIn(file.Name.Number, sector).All(entry => IsMajority(elsewhere.Count(has => has(entry))));
    }

    /// <summary>
    /// Returns whether the given offset holds one of a journal segment's two header copies, and both are still intact. Only then may one be
    /// corrupted, because a member that loses both may not detect its data loss.
    /// </summary>
    private static bool IsRedundantHeader(SimFile segment, int offset)
    {
        var preamble = SegmentPreamble.Read(segment.Flushed(), segment.Name.Number);
        return offset % SegmentHeader.PageBytes == 0 && preamble is { Condition: BlockCondition.Valid, CorruptCopyAt: null };
    }

    /// <summary>
    /// Called before a member starts. If its disk is corrupt, recovery will discard everything after the corruption, so its last entry is
    /// first recorded as committed if a majority has flushed it. Such an entry may have been acknowledged to a client, even if no member
    /// still knows that it is committed.
    /// </summary>
    public void Starting(MemberComputer member)
    {
        if (!IsCoreIntact && member.Disk.Corruption.HasHappened)
        {
            var last = DurableLog.Of(member.Disk).Last;
            var copies = Voters.Count(voter => DurableLog.Of(voter.Disk).Has(last));
            if (last.Index > _committed.Index && IsMajority(copies))
                _committed = last;
        }
        if (member.Disk.Corruption.IsUndetected && world.DiskFirst is { } writes)
            _lost[member.Id.Value] = writes.NewestOf(member.Id);
        _gaps[member.Id.Value] = member.Disk.Corruption.HasHappened ? DurableLog.Of(member.Disk).FirstGap : null;
        member.Disk.Corruption.Detected();
    }

    /// <summary>Searches the disks of the reachable members for proof that corruption destroyed an entry that the cluster needs.</summary>
    public void FindLoss()
    {
        if (IsCoreIntact)
            return;
        var holders = (world.AreOthersImpaired ? Core : world.Members).ToList();
        var corrupt = holders.FindAll(static member => member.Disk.Corruption.HasHappened);
        var isCommittedKept = holders.Exists(member => HasEntry(member)(_committed))
            || holders.Except(corrupt).Any(member => _knownCommitted[member.Id.Value] >= _committed.Index);
        if (isCommittedKept)
            Loss = world.Phase >= Phase.Calm && world.Leader is null ? FindUndecided(holders) : null;
        else
            Loss = new(ExcuseReason.LostEntry, $"Entry {_committed.Index} was committed, but no member of the core has it any more: "
                + $"injected corruption has destroyed it on [{string.Join(' ', corrupt.Select(static member => member.Id))}].");
    }

    /// <summary>
    /// Returns a legitimate reason for the given members to have no leader, or null. There is one if every majority of them includes a
    /// corrupt member that lost an entry which none of them can supply. That entry may have been committed with the help of an unreachable
    /// or corrupt member, so no leader may be elected without it.
    /// </summary>
    public Excuse? FindUndecided(List<MemberComputer> holders)
    {
        if (IsCoreIntact)
            return null;
        var corrupt = holders.FindAll(static member => member.Disk.Corruption.HasHappened);
        var waiting = corrupt.FindAll(member => !holders.Exists(other => CanSupply(other, _lost[member.Id.Value])));
        return waiting.Count == 0 || IsMajority(Voters.Intersect(holders).Except(waiting).Count(voter => !MayNotKnowLoss(voter))) ? null
            : new(ExcuseReason.UndecidedEntry, $"Injected corruption destroyed entry {_lost[waiting[0].Id.Value].Index} on member "
                + $"{waiting[0].Id}. No other reachable member can supply it, and they cannot tell whether it was committed.");
    }

    /// <summary>Returns whether a member is running, and has either the lost entry or a log from a later term that supersedes it.</summary>
    private bool CanSupply(MemberComputer holder, LogPosition lost) =>
        holder.IsUp && HasEntry(holder)(DurableLog.Of(holder.Disk).Last is var last && last.Term > lost.Term ? last : lost);

    /// <summary>
    /// Returns a predicate for the log entries that the given member holds, or will hold after it starts. Recovery discards all entries
    /// after a corrupt one, so they count only while the member keeps running with that corruption undetected.
    /// </summary>
    private Predicate<LogPosition> HasEntry(MemberComputer member)
    {
        var durable = DurableLog.Of(member.Disk);
        if (!member.IsUp || !member.Disk.Corruption.IsUndetected)
            return durable.HasAllUpTo;
        var discardedFrom = _gaps[member.Id.Value] is { } gap && !durable.HasEntryAt(gap) ? gap : LogIndex.Max;
        return entry => entry.Index < discardedFrom && durable.Has(entry);
    }

    private bool IsOfCore(MemberComputer member) => world.Scenario.Core.Contains(member.Id);

    private bool IsMajority(int voters) => voters > world.Scenario.Members / 2;
}
