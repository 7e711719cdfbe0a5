using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>
/// Decides which servers belong to this cluster. After a takeover from ZooKeeper, the cluster starts with a provisional id, which a log
/// entry replaces with the final id (docs/design/takeover.md#identity-after-a-takeover).
/// </summary>
/// <remarks>
/// A server that still has the provisional id may be a lagging member, or may belong to another cluster. It may follow and vote for members
/// that have the final id, but they neither follow it nor vote for it. This cannot block an election: in any majority, the member with the
/// newest log holds the entry with the final id, and adopts that id as soon as it sees it in a frame.
/// </remarks>
internal sealed partial class Raft
{
    /// <summary>Whether this member has taken over from ZooKeeper, and does not know the final id of its ensemble yet.</summary>
    public bool IsProvisional => EnsembleId.IsProvisional(Identity.Ensemble);

    /// <summary>
    /// Replaces the provisional cluster id, which is used right after a takeover from ZooKeeper, with the given final id.
    /// </summary>
    public void UseEnsemble(ulong ensemble) => _peers.Identity = Identity with { Ensemble = ensemble };

    /// <summary>Records whether the membership that another server sent in its hello message includes this member.</summary>
    public void RecordMembershipOf(ServerId from, Membership membership) =>
        _peers.Links.RecordHello(from, listsSelf: membership.Includes(Self, Identity.DiskId));

    /// <summary>
    /// Returns whether the sender belongs to this cluster. After a takeover from ZooKeeper, one of the two servers may have the final
    /// cluster id while the other still has the provisional one. In that case, the server with the final id must list the other server,
    /// with its disk id, as a member.
    /// </summary>
    public bool Recognizes(ServerId from, in PeerIdentity sender)
    {
        if (sender.Ensemble == Identity.Ensemble)
            return true;
        if (sender.Ensemble == EnsembleId.ProvisionalOf(Identity.Ensemble))
            return Membership.Includes(from, sender.DiskId);
        return Identity.Ensemble == EnsembleId.ProvisionalOf(sender.Ensemble) && _peers.Links.ListsSelf(from);
    }

    /// <summary>
    /// Returns whether a frame may be processed. Frames from other clusters are rejected, with one warning per link. Once the cluster has
    /// its final id, a member that still has the provisional id may neither request votes nor send data.
    /// </summary>
    public bool AdmitOrWarnOfStranger(ServerId from, in PeerMessage message)
    {
        if (message.Sender.Ensemble == Identity.Ensemble)
            return true;
        if (Recognizes(from, message.Sender))
            return IsProvisional || IsTakenFromProvisional(message.Kind);
        if (!_peers.Links.HasWarned(from))
            _peers.Links.Warn(from, $"Member {from} belongs to a different cluster. Dropping its frames. "
                + "Check its address, its data directory, and that both have the same server lines.");
        return false;
    }

    /// <summary>
    /// Returns whether this kind of frame is accepted from a member that still has the provisional cluster id. Vote requests and frames
    /// that carry replicated data are not.
    /// </summary>
    private static bool IsTakenFromProvisional(PeerKind kind) =>
        kind is PeerKind.Hello or PeerKind.PreVoteResponse or PeerKind.VoteResponse or PeerKind.AppendResponse or PeerKind.HeartbeatResponse
            or PeerKind.SnapshotResponse or PeerKind.RepairRequest or PeerKind.StateQuery or PeerKind.State or PeerKind.DiskResponse;
}
