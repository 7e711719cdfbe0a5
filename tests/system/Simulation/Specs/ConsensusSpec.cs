using CsCheck;

namespace Quorate.Tests.Simulation.Specs;

/// <summary>
/// The disk faults of the model: the disk is wiped, it loses its last log entry, or it loses both that entry and the repair target (the
/// record of how far the log had reached).
/// </summary>
internal enum SpecFault { Wipe, Corruption, LoseTarget }

/// <summary>
/// A model of joint consensus, disk ids and log repair (simulation/docs/specification.md). Each step is a complete message exchange, so the
/// model can predict the exact state of the production code after the step. Requests that a server must reject are steps too.
/// </summary>
/// <param name="Founders">The initial voters. Server 1 is their leader in term 1.</param>
/// <param name="Terms">The highest term that the search explores.</param>
internal sealed record ConsensusSpec(ServerSet Founders, int Terms)
{
    /// <summary>
    /// The voters after the reconfig. There must be at least two, because a sole voter would start elections without a step of the model.
    /// </summary>
    public ServerSet Goal { get; init; } = Founders;

    public int Writes { get; init; }

    public int Faults { get; init; }

    public SpecFault Fault { get; init; }

    public int[] Ids => field ??= [.. Founders.Ids.Union(Goal.Ids)];

    public (int From, int To)[] Pairs => field ??= [.. from a in Ids from b in Ids where a != b select (a, b)];

    /// <summary>
    /// All possible elections: each candidate, paired with each subset of the other servers that may receive its vote requests.
    /// </summary>
    public (int Candidate, ServerSet Reached)[] Ballots => field ??=
    [
        .. from id in Ids
           from bits in Enumerable.Range(0, 1 << Ids.Length)
           let reached = new ServerSet(bits << 1)
           where !reached.Has(id)
           select (id, reached),
    ];

    private SpecLog EmptyLog => new(0, 0, new(Founders, default, new(1, 1, 1, 1)), null);

    public Spec<ConsensusState> Make()
    {
        var (ids, pairs) = (Ids, Pairs);
        var spec = Spec.From(Start())
            .Action("Campaign", Ballots, MayAsk, Campaign)
            .Action("Replicate", pairs, MayReplicate, Replicate)
            .Invariant("ELECTION-SAFETY", "A term has at most one leader.", state =>
                !pairs.Any(pair => state[pair.From].Leads && state[pair.To].Leads && state[pair.From].Term == state[pair.To].Term))
            .Invariant("LEADER-COMPLETENESS", "A leader holds all entries that were committed up to its term.", state =>
                ids.All(id => !state[id].Leads || state[id].Term < state.Committed.Term || state[id].Log.Contains(state.Committed)))
            .Invariant("STATE-MACHINE-SAFETY", "All servers commit the same entries.", state =>
                ids.All(id => state.Committed.Contains(state[id].Log.Through(state[id].Commit))))
            .Reachable("LAST-TERM", "The leader of the last term commits.", state => state.Committed.Term == Terms);
        if (Writes > 0)
            spec = spec.Action("Write", ids, (state, id) => state.Writes > 0 && state[id].Leads,
                (state, id) => Append(state with { Writes = state.Writes - 1 }, id, state[id].Membership));
        if (Goal != Founders || (Faults > 0 && Fault == SpecFault.Wipe))
            spec = spec.Action("Change", ids, (state, id) => NextMembership(state, id) is not null,
                (state, id) => Append(state, id, NextMembership(state, id)!.Value));
        if (Faults > 0)
            spec = spec.Action("Fault", ids, (state, id) => state.Faults > 0 && state[id].Log.Length > 0, Fail);
        if (Faults > 0 && Fault == SpecFault.Corruption)
            spec = spec.Action("Fetch", pairs, (state, pair) => state.Faults == 0 && state[pair.To].Target is not null, Fetch);
        return spec;
    }

    /// <summary>
    /// Returns the membership change that the given server would append now as leader, either to register a wiped voter's new disk or to
    /// move to <c>Goal</c>. Returns null if it would append none.
    /// </summary>
    public SpecMembership? NextMembership(ConsensusState state, int id)
    {
        if (state[id] is not { IsEstablished: true, HasCommittedMembership: true, Membership: var current })
            return null;
        var wiped = current.Incoming.Ids.FirstOrDefault(voter => current.DiskIds[voter] != state[voter].DiskId);
        if (wiped == 0)
            return current.Incoming == Goal ? null : current with { Incoming = Goal, Outgoing = current.Incoming };
        return current.DiskIds[wiped] == 0
            ? current with { DiskIds = current.DiskIds.With(wiped, state[wiped].DiskId) }
            : current with { DiskIds = current.DiskIds.With(wiped, 0), Outgoing = current.Incoming };
    }

    private ConsensusState Start()
    {
        var empty = new SpecServer(EmptyLog);
        var followers = Founders.Ids.Skip(1).ToArray();
        var elected = Campaign(new(new(empty, empty, empty, empty), EmptyLog, Writes, Faults), (1, ServerSet.Of(followers)));
        return followers.Aggregate(elected, static (state, id) => Replicate(state, (1, id)));
    }

    private bool MayAsk(ConsensusState state, (int Candidate, ServerSet Reached) ballot) =>
        state[ballot.Candidate] is { Leads: false } candidate && candidate.Term < Terms
        && ballot.Reached.Ids.All(id => candidate.Membership.Has(id) && state[id].Term <= candidate.Term + 1);

    private static ConsensusState Campaign(ConsensusState state, (int Candidate, ServerSet Reached) ballot)
    {
        var (id, candidate) = (ballot.Candidate, state[ballot.Candidate]);
        var mayBeNeeded = Enumerable.Range(candidate.Commit, candidate.Log.Length - candidate.Commit + 1)
            .Any(index => candidate.Log.Through(index).Membership.Includes(id, candidate.DiskId));
        if (!candidate.IsIntact || !mayBeNeeded)
            return state;
        candidate = candidate.Learn(candidate.Term + 1) with { HasVoted = true };
        var granted = ServerSet.Of(id);
        foreach (var other in ballot.Reached.Ids.Where(other => !state[other].HasLostTarget))
        {
            var voter = state[other].Learn(candidate.Term);
            if (voter is { HasVoted: false, KnowsLeader: false } && candidate.Log.Reaches(voter.Target ?? voter.Log))
                (voter, granted) = (voter with { HasVoted = true }, granted.With(other));
            state = state.With(other, voter);
        }
        var counted = ServerSet.Of(granted.Ids.Where(voter => candidate.Membership.Includes(voter, state[voter].DiskId)));
        return candidate.Membership.IsQuorum(counted)
            ? Append(state.With(id, candidate with { Leadership = new() }), id, candidate.Membership)
            : state.With(id, candidate);
    }

    private static ConsensusState Append(ConsensusState state, int id, SpecMembership membership)
    {
        var leader = state[id];
        var match = leader.Leadership!.Match.With(id, leader.Log.Length + 1);
        foreach (var voter in membership.Incoming.Ids.Where(voter => membership.DiskIds[voter] != leader.Membership.DiskIds[voter]))
            match = match.With(voter, 0);
        leader = leader with { Log = leader.Log.Append(leader.Term, membership), Leadership = leader.Leadership with { Match = match } };
        return Commit(state.With(id, leader), id);
    }

    /// <summary>
    /// Commits the entries that a quorum has stored. If its latest membership is then committed, the leader appends the final membership
    /// after a joint one, or steps down if it is no longer a member.
    /// </summary>
    private static ConsensusState Commit(ConsensusState state, int id)
    {
        var leader = state[id];
        var (match, underRepair, _) = leader.Leadership!;
        for (var log = leader.Log; log.Term == leader.Term && log.Length > leader.Commit; log = log.Before!)
            if (leader.Membership.IsQuorum(ServerSet.Of(Enumerable.Range(1, 4).Where(at => at != underRepair && match[at] >= log.Length))))
                leader = leader with { Commit = log.Length };
        state = state.With(id, leader);
        if (!leader.IsEstablished || !leader.HasCommittedMembership)
            return state;
        if (leader.Membership.IsJoint)
            return Append(state, id, leader.Membership with { Outgoing = default });
        return leader.Membership.Has(id) ? state : state.With(id, leader.StepDown());
    }

    /// <summary>
    /// Returns whether the model lets <c>pair.From</c>, as leader, replicate to <c>pair.To</c>. If the follower's disk id differs from the
    /// one in the membership, the entries that it accepts depend on the leader's probe index, which is not modelled. Such a follower is
    /// therefore contacted only if its log is empty.
    /// </summary>
    private static bool MayReplicate(ConsensusState state, (int From, int To) pair) =>
        state[pair.From] is { Leads: true, Membership: var membership } && membership.Has(pair.To)
        && (membership.Includes(pair.To, state[pair.To].DiskId) || state[pair.To].Log.Length == 0);

    private static ConsensusState Replicate(ConsensusState state, (int From, int To) pair)
    {
        var (from, to) = pair;
        var leader = state[from];
        if (state[to].Term > leader.Term)
            return state.With(from, leader.Learn(state[to].Term));
        var follower = state[to].Learn(leader.Term) with { KnowsLeader = true };
        if (!leader.Membership.Includes(to, follower.DiskId))
            return state.With(to, follower);

        var known = leader.Leadership!;
        known = known with { Match = known.Match.With(to, leader.Log.Length) };
        if (follower.HasLostTarget)
            known = known with { UnderRepair = to };
        else if (known.UnderRepair != 0)
            known = known with { Confirmers = known.Confirmers.With(to) };
        state = state.With(to, follower.Store(leader.Log, leader.Commit)).With(from, leader with { Leadership = known });
        if (leader.Leadership!.Match[to] < leader.Log.Length)
            state = Commit(state, from);

        if (!state[from].Membership.Has(to))
            return state;
        if (state[from].Log != leader.Log)
            // Committing the joint membership made the leader append the final one, so replicate that entry too.
            return Replicate(state, pair);
        state = state.With(to, state[to].Store(leader.Log, state[from].Commit));
        if (!follower.HasLostTarget || !leader.IsEstablished || !leader.Membership.IsQuorum(known.Confirmers.With(from)))
            return state;
        // The repair is complete, so the follower's acknowledgements count again and may commit entries.
        state = state.With(to, state[to] with { HasLostTarget = false }).With(from, state[from] with { Leadership = new(known.Match) });
        state = Commit(state, from);
        return MayReplicate(state, pair) ? Replicate(state, pair) : state;
    }

    private ConsensusState Fail(ConsensusState state, int id)
    {
        var server = state[id];
        var shorter = server.StepDown() with { Log = server.Log.Before!, Commit = Math.Min(server.Commit, server.Log.Length - 1) };
        return (state with { Faults = state.Faults - 1 }).With(id, Fault switch
        {
            SpecFault.Wipe => new(EmptyLog, server.DiskId + 1),
            SpecFault.Corruption => shorter with { Target = server.Target ?? server.Log },
            _ => shorter with { HasLostTarget = true },
        });
    }

    /// <summary>
    /// Repairs the corrupt log of <c>pair.To</c> by copying from <c>pair.From</c>, which is not a leader. The source must hold the repair
    /// target, or have committed up to its index.
    /// </summary>
    private static ConsensusState Fetch(ConsensusState state, (int From, int To) pair)
    {
        var (source, corrupt) = (state[pair.From], state[pair.To]);
        var target = corrupt.Target!;
        var answers = corrupt.Membership.Has(pair.From) && !source.Leads && source.Membership.Includes(pair.To, corrupt.DiskId)
            && source.Log.Contains(corrupt.Log) && (source.Log.Contains(target) || source.Commit >= target.Length);
        var log = source.Log.Through(Math.Max(source.Commit, target.Length));
        return answers ? state.With(pair.To, corrupt.Learn(source.Term).Store(log, source.Commit)) : state;
    }
}
