using Quorate.Kernel.Frontend;

namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks that a leader confirms a touch report only with proof that it is still the leader (kernel/docs/design.md#confirmed-pongs). Either
/// a majority has responded since the leader read the report, or the report carries the leader's term, and its sender and the leader
/// together form a majority.
/// </summary>
/// <remarks>
/// Clients would notice a wrong confirmation only if a second leader existed at that moment, so this checker inspects the peer frames
/// directly.
/// </remarks>
internal sealed class TouchReportRule(World world, QuorumRule quorums) : MemberChecker
{
    private readonly Dictionary<(ServerId Sender, ulong Number), TrueTime> _firstSentAt = [];
    private readonly Dictionary<(ServerId Leader, Term Term, ServerId Sender, ulong Number), Reading> _readings = [];
    private readonly ulong[] _lastNumbers = new ulong[byte.MaxValue + 1];
    private readonly TrueTime?[] _majorityReportSentAt = new TrueTime?[byte.MaxValue + 1];
    private readonly List<TouchReport> _touches = [];
    private readonly List<SessionId> _refused = [], _deferred = [];

    /// <summary>
    /// Returns whether a leader has read a touch report that the member first sent at or after the given time, in the leader's term, while
    /// those two servers alone formed a majority.
    /// </summary>
    public bool HasReportedAsMajoritySince(ServerId member, TrueTime since) => _majorityReportSentAt[member.Value] >= since;

    /// <inheritdoc/>
    // Forget the last report number, because a member that restarts from an older copy of its disk reuses numbers.
    public override void Started(ServerId member) => _lastNumbers[member.Value] = 0;

    /// <inheritdoc/>
    public override void Sends(MemberComputer member, ServerId to, ReadOnlySpan<byte> frame)
    {
        if (PeerCodec.KindOf(frame) is not (PeerKind.TouchReport or PeerKind.Confirmed) || !PeerCodec.TryRead(frame, out var message))
            return;
        if (message.Kind == PeerKind.TouchReport)
            RecordSent(member.Id, message);
        else
            CheckResponse(member.Id, to, message);
    }

    /// <inheritdoc/>
    public override void Reads(MemberComputer member, in Input input)
    {
        if (input.Kind != InputKind.PeerFrame || !member.Server!.Leads || PeerCodec.KindOf(input.Bytes) != PeerKind.TouchReport)
            return;
        if (PeerCodec.TryRead(input.Bytes, out var message) && TouchReports.TryRead(message.Body, out var number, _touches))
            RecordRead(member, new((byte)input.Subject), number, message);
    }

    private void RecordSent(ServerId sender, in PeerMessage report)
    {
        if (!TouchReports.TryRead(report.Body, out var number, _touches) || number == _lastNumbers[sender.Value])
            return;
        _lastNumbers[sender.Value] = number;
        _firstSentAt[(sender, number)] = world.Now;
    }

    private void RecordRead(MemberComputer leader, ServerId sender, ulong number, in PeerMessage report)
    {
        var server = leader.Server!;
        var isMajority = report.Term == server.Term && quorums.IsMajorityWith(server, report.Sender.DiskId);
        var key = (leader.Id, server.Term, sender, number);
        var earlier = _readings.GetValueOrDefault(key, new(world.Now, IsMajority: false));
        _readings[key] = earlier with { IsMajority = earlier.IsMajority || isMajority };
        if (isMajority && _firstSentAt.TryGetValue((sender, number), out var sentAt) && !HasReportedAsMajoritySince(sender, sentAt))
            _majorityReportSentAt[sender.Value] = sentAt;
    }

    private void CheckResponse(ServerId leader, ServerId to, in PeerMessage response)
    {
        if (!TouchReports.TryReadResponse(response.Body, out var number, out _, _refused, _deferred))
            return;
        if (!_readings.TryGetValue((leader, response.Term, to, number), out var reading))
            Report($"Member {leader} confirms a report of member {to} that it has not read as the leader of term {response.Term}.");
        else if (!reading.IsMajority && !quorums.HasMajorityRespondedSince(reading.FirstAt))
            Report($"Member {leader} confirms a report of member {to}, but the report shows no majority in term {response.Term}, "
                + $"and no majority has responded since it was read at {reading.FirstAt}.");
    }

    /// <summary>
    /// When a leader first read a touch report, and whether the report or a retransmission of it confirmed the leader by itself, because it
    /// carried the leader's term and the two servers form a majority.
    /// </summary>
    private readonly record struct Reading(TrueTime FirstAt, bool IsMajority);
}
