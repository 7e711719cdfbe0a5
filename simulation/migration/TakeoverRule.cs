namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks a takeover from a running ZooKeeper cluster. The first leader must have every transaction that a majority of ZooKeeper's servers
/// logged, and all their sessions. Its term must exceed every epoch that a majority accepted. If ZooKeeper's servers had diverged, the
/// members' states must agree from the first membership entry on, and only in that case may a member discard its import.
/// </summary>
/// <remarks>
/// This checker also applies ZooKeeper's transactions to the reference model, so that the other checkers compare replies and trees with
/// ZooKeeper's state.
/// </remarks>
internal sealed class TakeoverRule(World world, ZooKeeperEnsemble zooKeeper, TreeAgreement states) : MemberChecker
{
    private readonly HashSet<ServerId> _rejecting = [];
    private bool _hasBegun;
    private TrueTime _agreedAt = TrueTime.Never;

    /// <summary>Whether the imported states differ, and the members have not yet agreed on one.</summary>
    public bool IsUndecided => IsUndecidedAt(world.Now);

    /// <summary>Returns whether the imported states differ, and the members had not yet agreed on one at the given time.</summary>
    public bool IsUndecidedAt(TrueTime time) => zooKeeper.HasDifferences && time < _agreedAt;

    /// <summary>
    /// Returns whether the given member has discarded the state that it imported from ZooKeeper. Such a member is repaired like one with a
    /// corrupt disk.
    /// </summary>
    public bool HasRejectedImport(ServerId member) => _rejecting.Contains(member);

    /// <summary>
    /// Checks that a member rejects its imported state only if ZooKeeper's servers had diverged. Once that member's log is empty, tells the
    /// other checkers that the imported state was discarded.
    /// </summary>
    public override void BatchEnded(MemberComputer member)
    {
        if (member.Server!.Raft.IsImportRejected && _rejecting.Add(member.Id) && !zooKeeper.HasDifferences)
            Report($"Member {member.Id} gives up its imported state, although the servers of ZooKeeper had the same.");
        if (HasRejectedImport(member.Id) && member is { IsReading: false, Server.LogEnd.Value: 0 })
            world.Checkers.DiscardedImport(member.Id);
    }

    /// <inheritdoc/>
    public override void Started(ServerId member)
    {
        if (IsUndecided)
            states.From = LogIndex.Max;
    }

    /// <inheritdoc/>
    public override void Applied(ServerId member, in AppliedEntry entry)
    {
        var machine = world.Members[world.NodeOf(member)].Server!.Machine;
        if (!_hasBegun)
            Begin(member, machine, entry);
        var isAlone = world.Scenario.Members + world.Scenario.Observers == 1;
        var choosesState = isAlone || entry.Command.Kind == CommandKind.Membership;
        if (IsUndecided && choosesState)
            Agree(machine, entry.Index);
    }

    private void Agree(Machine machine, LogIndex index)
    {
        (_agreedAt, states.From) = (world.Now, index);
        world.HistoryCheckers.CommittedHistory.Model.AdoptRootData(machine.Tree.DataOf(Kernel.Trees.Tree.Root, out _).ToArray());
    }

    private void Begin(ServerId member, Machine machine, in AppliedEntry entry)
    {
        _hasBegun = true;
        var start = entry.Index.Previous;
        var taken = zooKeeper.History.Transactions.Select(static it => it.Entry).TakeWhile(it => it.Index <= start).ToList();
        var last = taken.Count == 0 ? Zxid.Zero : taken[^1].Zxid;
        if (last < zooKeeper.Acknowledged)
            Report($"Member {member} continues after zxid {last}, but ZooKeeper had acknowledged {zooKeeper.Acknowledged}.");
        if (entry.Term <= zooKeeper.LastEpoch)
            Report($"Member {member} continues in term {entry.Term}, but ZooKeeper had reached epoch {zooKeeper.LastEpoch}.");
        foreach (var session in zooKeeper.History.SessionsAt(last).Where(session => machine.Sessions.Find(session) == Sessions.None))
            Report($"Member {member} has taken over without session {session}.");
        world.HistoryCheckers.CommittedHistory.TakenOver(start, taken, zooKeeper.History.UnknownSession);
    }
}
