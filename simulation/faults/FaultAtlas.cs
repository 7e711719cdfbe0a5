using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Kernel.Storage;
using Quorate.Simulation.Disks;

namespace Quorate.Simulation;

/// <summary>
/// Decides which members may suffer disk damage, so that each entry stays intact on a majority of the voters. A core that then fails to
/// come to rest is the fault of the ensemble. Where the effect of damage cannot be known in advance, it looks afterwards for proof that
/// committed data is lost.
/// </summary>
/// <remarks>
/// No entry rots without a witness, since no server could detect its loss (kernel/docs/design.md#torn-tail-or-damage). Apart from that, the
/// other members may suffer any damage as long as the core is undamaged, because the core is that majority. Otherwise a sector rots only if
/// its content is flushed and intact on a majority without this member. And one voter of the core must stay undamaged, since a damaged
/// server keeps only what lies before its damage, though more may be intact (kernel/docs/design.md#damaged-members).
/// <para>
/// These checks hold only for the current state. A member with undetected damage continues to acknowledge entries, and discards all entries
/// after the damage when it restarts. If the undamaged voter missed those entries, they are lost. Only the disks can prove this.
/// </para>
/// </remarks>
internal sealed class FaultAtlas(World world)
{
    /// <summary>Whether no disk of the core has ever been damaged.</summary>
    private bool IsCoreUndamaged => !Core.Any(static member => member.Disk.Damage.HasHappened);

    private IEnumerable<MemberComputer> Core => world.Members.Where(IsOfCore);

    private IEnumerable<MemberComputer> Voters => world.Members.Take(world.Scenario.Members);

    /// <summary>Returns whether a damaging fault may affect a member at all.</summary>
    public bool MayDamage(Fault fault, MemberComputer member) => fault.IsEffectKnown || (IsCoreUndamaged && !IsOfCore(member));

    /// <summary>Returns whether a sector of a member's journal or snapshot may rot.</summary>
    public bool MayRot(MemberComputer member, SimFile file, int sector)
    {
        // No server can detect the loss of entries together with their only witness.
        var held = DurableLog.Of(member.Disk);
        if (file.Name.Kind == DiskFileKind.Journal ? !held.IsWitnessed(file.Name.Number, sector)
            : file.Name.Kind == DiskFileKind.TailMark && member.Disk.Damage.IsUndetected)
            return false;
        if (IsCoreUndamaged && !IsOfCore(member))
            return true;
        var others = Voters.Where(other => other != member).ToList();
        var keepsGoodCopy = others.Exists(other => IsOfCore(other) && !other.Disk.Damage.HasHappened);
        if (!keepsGoodCopy)
            return false;
        if (file.Name.Kind == DiskFileKind.Snapshot)
            return held.EndOf(file.Name.Number) is not { } end
                || IsMajority(others.Count(other => DurableLog.Of(other.Disk).HasAllUpTo(end)));
        var elsewhere = others.ConvertAll(HasEntry);
        // All records of a segment depend on its header.
        return sector * SimFile.SectorBytes >= SegmentHeader.RecordsAt
            && held.EntriesIn(file.Name.Number, sector).All(entry => IsMajority(elsewhere.Count(has => has(entry))));
    }

    /// <summary>
    /// Records the last entry before a server with a damaged disk starts, since it will discard everything after the damage. An entry that
    /// a majority has flushed by then may have been acknowledged, even if no member still knows that it is committed.
    /// </summary>
    public void Starting(MemberComputer member)
    {
        if (!IsCoreUndamaged && member.Disk.Damage.HasHappened)
            CountFlushed(member);
        member.Disk.Damage.Detected();
    }

    private void CountFlushed(MemberComputer member)
    {
        var last = DurableLog.Of(member.Disk).Last;
        if (IsMajority(Voters.Count(voter => DurableLog.Of(voter.Disk).Has(last))))
            world.HistoryCheckers.Liveness.Flushed(last);
    }

    /// <summary>Reports a proven loss if no member that can still come to rest has the last committed entry.</summary>
    public void ReportLosses()
    {
        if (IsCoreUndamaged)
            return;
        var witness = world.HistoryCheckers.Liveness;
        var holders = (world.Phase != Phase.Calm || world.Scenario.Others == OthersState.Well ? world.Members : Core).ToList();
        witness.PossibleLoss = null;
        if (world.Phase == Phase.Calm && world.Leader is null)
            ReportUndecidable(holders);
        if (holders.Exists(member => HasEntry(member)(witness.LastCommitted)))
            return;
        foreach (var member in holders.Where(static member => member.Disk.Damage.HasHappened))
            witness.Destroyed(member.Id, witness.LastCommitted.Index);
    }

    /// <summary>
    /// Reports if each majority needs a member that has lost an entry which no other holder can supply. The entry may have been committed
    /// together with a member that is away or damaged, so no leader may be elected without it. The member itself tells which entry it has
    /// lost.
    /// </summary>
    private void ReportUndecidable(List<MemberComputer> holders)
    {
        var waiting = holders.FindAll(member => member.Server?.Raft is { IsIntact: false } raft
            && !member.IsLossUnknown && !holders.Exists(other => CanSupply(other, raft)));
        if (waiting.Count == 0 || IsMajority(Voters.Intersect(holders).Except(waiting).Count(static voter => !voter.IsLossUnknown)))
            return;
        var lost = waiting[0].Server!.Raft.VotingPosition.Index;
        world.HistoryCheckers.Liveness.PossibleLoss = $"Injected damage has destroyed entry {lost} on member {waiting[0].Id}. "
            + "No other reachable member can supply it, and they cannot tell whether it was committed.";
    }

    /// <summary>Returns whether a member can repair another.</summary>
    private static bool CanSupply(MemberComputer holder, Raft damaged) =>
        holder.Server is { } server && !damaged.VotingPosition.IsNewerThan(server.Raft.Log.LastPosition);

    /// <summary>
    /// Returns a test for the entries that a member has, or will have after it starts. Entries after damage do not count, even if they are
    /// intact.
    /// </summary>
    private static Predicate<LogPosition> HasEntry(MemberComputer member)
    {
        var held = DurableLog.Of(member.Disk);
        return member.IsUp && member.Disk.Damage.IsUndetected ? held.Has : held.HasAllUpTo;
    }

    private bool IsOfCore(MemberComputer member) => world.Scenario.Core.Contains(member.Id);

    private bool IsMajority(int voters) => voters > world.Scenario.Members / 2;
}
