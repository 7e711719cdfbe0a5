using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>
/// Connected servers that are not members: joining or removed. The leader replicates to them, so that they can be added without delay and
/// learn when they were removed.
/// </summary>
internal sealed class NonMembers(Raft raft, LinkTable links, InputClock clock, Lifecycle lifecycle)
{
    private readonly ulong[] _diskIds = new ulong[byte.MaxValue + 1];   // the disk id that each peer sent, by peer id; 0 if unknown
    private readonly Instant[] _heardAt = new Instant[byte.MaxValue + 1];
    private readonly bool[] _hasRunSinceChange = new bool[byte.MaxValue + 1];
    private bool _mayHaveChanged;
    // A ReadIndex round that started after the last Recheck, so that a response proves that the sender's disk id is current. It is 0 until
    // one is requested.
    private ulong _round;

    /// <summary>Records the disk id of the server that sent a frame.</summary>
    public void Remember(ServerId from, in PeerMessage message)
    {
        var sender = message.Sender;
        _heardAt[from.Value] = clock.Now.Instant;
        if (!_hasRunSinceChange[from.Value])
            _hasRunSinceChange[from.Value] = sender.Ensemble == 0 || RespondsToRound(message);
        var isOfOtherEnsemble = sender.Ensemble != 0 && sender.Ensemble != raft.Identity.Ensemble;
        if (!lifecycle.IsInEnsemble || _diskIds[from.Value] == sender.DiskId || isOfOtherEnsemble)
            return;
        _diskIds[from.Value] = sender.DiskId;
        _mayHaveChanged = true;
    }

    private bool RespondsToRound(in PeerMessage message) =>
        _round != 0 && message.Kind is PeerKind.AppendResponse or PeerKind.HeartbeatResponse && message.Term == raft.Term
        && AppendResponse.Read(message.Body).Round >= _round;

    /// <summary>Clears a peer's disk id when its link goes up or down, since the peer may reconnect with a different disk.</summary>
    public void Forget(ServerId peer) => _diskIds[peer.Value] = 0;

    /// <summary>
    /// Schedules a new scan for connected non-members, and requires fresh proof of their disk ids. Called when the leader or the membership
    /// changes, or a reconfig arrives.
    /// </summary>
    public void Recheck()
    {
        _mayHaveChanged = true;
        _round = 0;
        Array.Clear(_hasRunSinceChange);
    }

    /// <summary>
    /// Returns the disk id of a server that was heard from recently; otherwise 0. The link to a crashed machine stays up for a while, and
    /// its server may come back with an empty disk and a new disk id.
    /// </summary>
    public ulong CurrentDiskId(ServerId id) =>
        clock.Now.Instant - _heardAt[id.Value] <= 2 * raft.ElectionTimeout ? _diskIds[id.Value] : 0;

    /// <summary>Requests the confirmation round that <see cref="DiskIdSinceChange"/> needs, unless it is under way.</summary>
    public void RequestRound()
    {
        if (_round == 0)
            _round = raft.RequestReadIndex();
    }

    /// <summary>
    /// Returns a server's disk id if it is known to be current; otherwise 0. It is current if, since <see cref="Recheck"/>, the server has
    /// reported an empty disk or answered a new confirmation round. Any other frame may have been sent just before the operator wiped the
    /// disk.
    /// </summary>
    public ulong DiskIdSinceChange(ServerId id) => _hasRunSinceChange[id.Value] ? CurrentDiskId(id) : 0;

    /// <summary>
    /// Starts replicating to connected non-members. Does nothing during a membership change, because an uncommitted removal can be rolled
    /// back. The restored member would then conflict with any non-member that had taken its server id.
    /// </summary>
    public void Replicate()
    {
        if (!_mayHaveChanged || !raft.IsEstablishedLeader || raft.IsChanging || raft.IsProvisional)
            return;
        _mayHaveChanged = false;
        for (var peer = links.NextAfter(default); peer != default; peer = links.NextAfter(peer))
            if (_diskIds[peer.Value] != 0 && raft.Membership.Find(peer) is null)
                raft.AddNonMember(new(peer, DiskId: _diskIds[peer.Value]), clock.Now);
    }

    /// <summary>
    /// Invites an empty server to follow this cluster. The offer names the recipient's disk id, so that another server that later takes
    /// over the address cannot accept it.
    /// </summary>
    public void OfferToJoin(ServerId to, ulong diskId, Effects effects)
    {
        Replicate();
        if (!raft.IsEstablishedLeader || raft.FindNonMember(to)?.DiskId != diskId)
            return;
        links.Body.Clear();
        BinaryPrimitives.WriteUInt64LittleEndian(links.Body[links.Body.Reserve(sizeof(ulong))], diskId);
        links.Body.Append(raft.AppliedMembership.Encode());
        links.Send(to, PeerKind.JoinOffer, links.Body.Written, effects);
    }
}
