using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>
/// Transfers leadership away from a leader that cannot apply entries because its snapshot disk hangs, provided that other voters have
/// working disks (docs/design/consensus.md#leaders-that-cannot-apply).
/// </summary>
/// <remarks>
/// A failed transfer can leave the cluster leaderless, which stops all pongs. So the leader first asks the voters for a
/// <see cref="DiskProbe"/>. It asks twice, two election timeouts apart, because disks that stalled together may resume at different times.
/// </remarks>
internal sealed class StalledLeader(Settings settings, Raft raft, LinkTable links, InputClock clock, ApplyStall stall)
{
    private readonly List<ServerId> _working = [];   // the voters that have passed the disk probe in the current round
    private ulong _round;
    private Instant _askAt = Instant.Never;          // when to send the next disk query; Never if no probe round is active
    private bool _isSecondRound;

    private bool IsStalled =>
        raft.Role == Role.Leader && !raft.IsTransferring && clock.Now.Instant >= stall.Since + settings.HeartbeatInterval;

    /// <summary>
    /// Whether enough voters passed the disk probe to risk a leadership transfer. Normally that takes a majority without this leader, which
    /// may be unable to persist a vote on its stalled disk. Once the leader has stopped answering pings, a failed transfer costs nothing,
    /// so one voter is enough: it may reach voters that this leader cannot.
    /// </summary>
    private bool OthersCouldDoBetter
    {
        get
        {
            if (_working.Count == 0)
                return false;
            var hasStoppedPongs = clock.Now.Instant >= stall.Since + Raft.SlowDiskTimeout;
            return hasStoppedPongs || raft.Membership.SpareVoters(voter => _working.Contains(voter.Id)) >= 0;
        }
    }

    /// <summary>
    /// Probes the voters' disks while this leader is stalled, and transfers leadership after two successful probe rounds.
    /// </summary>
    public void Advance(Effects effects)
    {
        if (!IsStalled)
        {
            _askAt = Instant.Never;
            return;
        }
        if (_askAt == Instant.Never)
            BeginRound(clock.Now.Instant, isSecond: false);
        else if (OthersCouldDoBetter && !_isSecondRound)
            BeginRound(clock.Now.Instant + raft.StallTimeout, isSecond: true);
        else if (OthersCouldDoBetter)
            Transfer();
        if (clock.Now.Instant >= _askAt)
            Ask(effects);
    }

    /// <summary>Records that a voter passed the disk probe, if its response belongs to the current round.</summary>
    public void ResponseReceived(ServerId from, in PeerMessage message)
    {
        var isOfCurrentRound = BinaryPrimitives.TryReadUInt64LittleEndian(message.Body, out var round) && round == _round;
        var isVoter = raft.Membership.IsVoter(from) && raft.Membership.Includes(from, message.Sender.DiskId);
        if (isOfCurrentRound && isVoter && !_working.Contains(from))
            _working.Add(from);
    }

    private void BeginRound(Instant at, bool isSecond)
    {
        _askAt = at;
        _isSecondRound = isSecond;
        _round++;
        _working.Clear();
    }

    /// <summary>Sends the disk query to all other voters. It is repeated after each election timeout, since frames can be lost.</summary>
    private void Ask(Effects effects)
    {
        _askAt = clock.Now.Instant + settings.ElectionTimeout;
        Span<byte> round = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(round, _round);
        foreach (var member in raft.Membership.Members)
            if (member.Id != settings.Id && raft.Membership.IsVoter(member.Id))
                links.Send(member.Id, PeerKind.DiskQuery, round, effects);
    }

    private void Transfer()
    {
        raft.Transfer(clock.Now, _working.Contains);
        _askAt = Instant.Never;   // if the transfer fails, start over with the first probe round
    }
}
