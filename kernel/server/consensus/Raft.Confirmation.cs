namespace Quorate.Kernel.Consensus;

/// <summary>Requests for a read index, which <see cref="ConfirmationRounds"/> confirms.</summary>
internal sealed partial class Raft
{
    /// <summary>
    /// Confirms the rounds to which a quorum has responded, and returns the newest confirmed round. No round is confirmed before the
    /// leader's no-op entry is applied. A confirmed round stays confirmed when the leadership ends.
    /// </summary>
    public ulong ConfirmRounds()
    {
        if (IsEstablishedLeader)
            _rounds.Confirm();
        return _rounds.Confirmed;
    }

    /// <summary>Requests a read index. Returns the number of the confirmation round that covers it.</summary>
    public ulong RequestReadIndex() => _rounds.Request();

    /// <summary>
    /// Returns whether a frame proves that no later leader had been elected when it was sent. If the sender and this leader form a quorum,
    /// no round is needed: a later leader needs a vote from one of them, and that voter would have left this term.
    /// </summary>
    public bool IsConfirmedBy(ServerId from, in PeerMessage message) =>
        IsEstablishedLeader && message.Term == Term && _peers.Find(from, message.Sender.DiskId) is { } peer && _peers.IsQuorumWith(peer);

    /// <summary>Returns whether a member or non-member with this disk id has responded to a round, and counts towards quorums.</summary>
    public bool HasResponded(Member server, ulong round)
    {
        if (_peers.IsSelf(server))
            return true;
        return _peers[server.Id] is { Counts: true } peer && peer.Member.DiskId == server.DiskId && peer.Round >= round;
    }
}
