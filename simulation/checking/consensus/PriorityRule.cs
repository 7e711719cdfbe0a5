namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks leadership handovers by priority (kernel/docs/design/consensus.md#priorities). The successor must have a higher priority. To
/// prevent flapping, a leader must wait for the stabilization time after its election, and again between two attempts with the same
/// successor. A handover must not undo an operator's recent leadership transfer.
/// </summary>
internal sealed class PriorityRule(World world) : MemberChecker
{
    private static readonly TimeSpan MoveHold = TimeSpan.FromMinutes(10);

    private readonly Dictionary<ServerId, (Term Term, Instant Until)> _moves = [];
    // When each leader began the stabilization wait that precedes a handover. A key with the default successor applies to all successors.
    private readonly Dictionary<(ServerId Leader, ServerId Successor), Instant> _stableFrom = [];

    /// <inheritdoc/>
    public override void Became(ServerId member, Role role, Term term, ServerId leader) =>
        _stableFrom[(member, default)] = ClockOf(member);

    /// <inheritdoc/>
    public override void Started(ServerId member) => _moves.Remove(member);

    /// <summary>Records an operator's leadership transfer to this member, before the member processes it.</summary>
    public override void Reads(MemberComputer member, in Input input)
    {
        if (IsMoveTo(member, input) && member.Server!.State == ServerState.Serving)
            _moves[member.Id] = (member.Leads ? member.Term : member.Term.Next, input.Now.Instant + MoveHold);
    }

    /// <summary>Checks a hand-over when it begins.</summary>
    public override void HandsOver(ServerId member, ServerId to)
    {
        var (leader, successor) = (world.Members[world.NodeOf(member)], world.Members[world.NodeOf(to)]);
        var from = Instant.Later(_stableFrom[(member, default)], _stableFrom.GetValueOrDefault((member, successor.Id)));
        if (successor.Settings.Priority <= leader.Settings.Priority)
            Report($"Member {member} hands over to member {successor.Id}, whose priority is not higher.");
        else if (ClockOf(member) - from < 10 * leader.Settings.ElectionTimeout)
            Report($"Member {member} hands over to member {successor.Id} before the stabilization time, so the leadership can flap.");
        else if (_moves.TryGetValue(member, out var move) && move.Term == leader.Term && ClockOf(member) < move.Until)
            Report($"Member {member} hands over to member {successor.Id}, and so undoes the move of an operator.");
        _stableFrom[(member, successor.Id)] = ClockOf(member);
    }

    private static bool IsMoveTo(MemberComputer member, in Input input)
    {
        if (input is { Kind: InputKind.Operator, Subject: (ulong)OperatorRequest.MoveLeadership })
            return member.Server!.Raft.IsEstablishedLeader && input.Bytes.SequenceEqual([member.Id.Value]);
        if (input.Kind != InputKind.PeerFrame || PeerCodec.KindOf(input.Bytes) != PeerKind.MoveLeadership)
            return false;
        return PeerCodec.TryRead(input.Bytes, out var message) && message.Sender.Ensemble == member.Server!.Identity.Ensemble
            && message.Term == member.Term && message.Body.SequenceEqual([member.Id.Value]);
    }

    private Instant ClockOf(ServerId member) => world.Members[world.NodeOf(member)].Clock.Read(world.Now).Instant;
}
