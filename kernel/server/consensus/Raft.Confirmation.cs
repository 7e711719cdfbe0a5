namespace Quorate.Kernel.Consensus;

/// <summary>
/// Handles ReadIndex requests. <see cref="ConfirmationRounds"/> confirms with a quorum that this member is still the leader.
/// </summary>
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
    /// Returns whether the given message proves that no newer leader had been elected when it was sent, so that no confirmation round is
    /// needed. That holds if the sender is in this leader's term and the two form a quorum: a newer leader would need a vote from one of
    /// them, and voting would have moved that one to a newer term.
    /// </summary>
    public bool IsConfirmedBy(ServerId from, in PeerMessage message) =>
        IsEstablishedLeader && message.Term == Term && _peers.Find(from, message.Sender.DiskId) is { } peer && _peers.IsQuorumWith(peer);

    /// <summary>
    /// Returns whether the given server counts towards quorums and has responded to the given confirmation round or a later one. The server
    /// need not be a member yet, but its disk id must match.
    /// </summary>
    public bool HasResponded(Member server, ulong round)
    {
        if (_peers.IsSelf(server))
            return true;
        return _peers[server.Id] is { Counts: true } peer && peer.Member.DiskId == server.DiskId && peer.Round >= round;
    }
}
