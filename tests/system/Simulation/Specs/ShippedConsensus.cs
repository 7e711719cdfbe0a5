using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Kernel.Storage;
using Quorate.Tests.Consensus;

namespace Quorate.Tests.Simulation.Specs;

/// <summary>
/// A test harness that runs the production <see cref="Raft"/> on each server of a <see cref="ConsensusSpec"/>, to compare it with the
/// model.
/// </summary>
internal sealed class ShippedConsensus
{
    private readonly ConsensusSpec _spec;
    private readonly RaftWorld _world;
    private ByServer<RepairTarget> _targets;

    public ShippedConsensus(ConsensusSpec spec)
    {
        (_spec, _world) = (spec, new(spec.Founders.Ids.Count()));
        foreach (var id in spec.Goal.Ids.Except(spec.Founders.Ids))
            _world.Start(id, founding: _world.Founding);
        _world.StartElection(1);
        _world.Settle();
    }

    /// <summary>
    /// Applies the given model transition to the production code. Returns a description of how the two then differ, or null if they agree.
    /// </summary>
    public string? Follow(Transition<ConsensusState> transition)
    {
        Take(transition.Action, transition.ArgIndex, transition.Before);
        Exchange(static (_, _) => false);
        foreach (var member in _world.All)
            if (Compare(member.Raft, transition.After[member.Id.Value]) is { } difference)
                return $"server {member.Id} {difference}";
        return null;
    }

    private void Take(string action, int argument, ConsensusState before)
    {
        switch (action)
        {
            case "Campaign":
                var (candidate, reached) = _spec.Ballots[argument];
                _world.StartElection(candidate);
                Exchange((flight, kind) => kind == PeerKind.VoteResponse || (kind == PeerKind.Vote && reached.Has(flight.To.Value)));
                break;
            case "Replicate":
                Replicate(_world[_spec.Pairs[argument].From], _world[_spec.Pairs[argument].To]);
                break;
            case "Write":
                _world[_spec.Ids[argument]].Propose("write");
                break;
            case "Change":
                Change(_world[_spec.Ids[argument]], _spec.NextMembership(before, _spec.Ids[argument])!.Value);
                break;
            case "Fault":
                Fail(_spec.Ids[argument], before);
                break;
            case "Fetch":
                Fetch(_world[_spec.Pairs[argument].From], _world[_spec.Pairs[argument].To]);
                break;
        }
    }

    /// <summary>Replicates without advancing time, by toggling the link: link-up triggers a probe, and link-down a heartbeat.</summary>
    private void Replicate(RaftMember leader, RaftMember follower)
    {
        foreach (var up in follower.Raft.IsIntact ? (bool[])[true] : [true, false, true])
        {
            leader.Step(() => leader.Raft.Linked(follower.Id, up, leader.Now));
            Exchange((flight, kind) => kind != PeerKind.TimeoutNow && (flight.To == leader.Id || flight.To == follower.Id));
        }
    }

    private static void Change(RaftMember leader, SpecMembership next) => leader.Propose(next.IsJoint
        ? leader.Raft.Membership.EnterJoint(new([.. Members(next.Incoming, next)], []))
        : leader.Raft.Membership.WithDiskIds(id => DiskIdOf(id.Value, next.DiskIds[id.Value])));

    private void Fail(int id, ConsensusState before)
    {
        if (_spec.Fault == SpecFault.Wipe)
        {
            _world.Start(id, new(), diskId: DiskIdOf(id, before[id].DiskId + 1));
            return;
        }
        var (raft, disk) = (_world[id].Raft, _world[id].Saved);
        var target = _spec.Fault == SpecFault.Corruption ? RepairTarget.Until(raft.Log.LastPosition) : RepairTarget.Unknown;
        _targets = _targets.With(id, raft.IsIntact ? target : _targets[id].And(target));
        disk.Journal.RemoveAt(disk.Journal.Count - 1);
        disk.Commit = raft.Committed;
        _world.Start(id, repairTarget: _targets[id]);
    }

    /// <summary>
    /// Advances the corrupt server's clock to its next deadline, so that it fetches its missing entries from <paramref name="source"/>. The
    /// model takes this step only after all disk faults have happened.
    /// </summary>
    private void Fetch(RaftMember source, RaftMember corrupt)
    {
        corrupt.Now = corrupt.Now with { Instant = corrupt.Raft.NextDeadline };
        corrupt.Step(static () => { });
        Exchange((flight, _) => flight.To == source.Id || flight.To == corrupt.Id);
    }

    /// <summary>
    /// Completes disk requests and processes frames until none is in flight. A frame is delivered if <paramref name="arrives"/> accepts it,
    /// and dropped otherwise.
    /// </summary>
    private void Exchange(Func<FrameInFlight, PeerKind, bool> arrives)
    {
        foreach (var member in _world.All)
            Flush(member);
        for (var turns = 0; _world.Frames is [var flight, ..]; turns++)
        {
            Assert.True(turns < 1000, "the exchange does not end");
            Assert.True(PeerCodec.TryRead(flight.Frame, out var message));
            _world.Frames.RemoveAt(0);
            if (arrives(flight, message.Kind))
                _world.Deliver(flight);
            Flush(_world[flight.To.Value]);
        }
    }

    private static void Flush(RaftMember member)
    {
        while (member.DiskWaiting > 0)
            member.FinishDisk();
    }

    private static string? Compare(Raft raft, SpecServer model)
    {
        if (raft.Term.Value != model.Term || raft.Role == Role.Leader != model.Leads)
            return $"is {raft.Role} in term {raft.Term}";
        if (raft.VotedFor != default != model.HasVoted)
            return model.HasVoted ? "has not voted" : $"has voted for {raft.VotedFor}";
        if ((int)raft.Committed.Value != model.Commit)
            return $"has committed entry {raft.Committed}";
        if ((int)raft.Log.Last.Value != model.Log.Length || raft.Log.LastTerm.Value != model.Log.Term)
            return $"has a log that ends with entry {raft.Log.Last} of term {raft.Log.LastTerm}";
        if (raft.IsIntact != model.IsIntact)
            return raft.IsIntact ? "is intact" : "is corrupt";
        return raft.Membership.Voters.SequenceEqual(Members(model.Membership.Incoming, model.Membership))
            && raft.Membership.Outgoing.SequenceEqual(Members(model.Membership.Outgoing, model.Membership))
            ? null
            : $"has the membership {raft.Membership}";
    }

    private static IEnumerable<Member> Members(ServerSet voters, SpecMembership membership) =>
        voters.Ids.Select(id => new Member(new((byte)id), DiskId: DiskIdOf(id, membership.DiskIds[id])));

    private static ulong DiskIdOf(int id, int diskId) => (ulong)diskId * RaftWorld.DiskIdOf(new((byte)id));
}
