namespace Quorate.Kernel.Consensus;

internal sealed partial class PeerTracker
{
    /// <summary>Checks that there is exactly one peer for each other member and non-member.</summary>
    public void CheckInvariants()
    {
        var otherMembers = Membership.Members.Count - (Membership.Find(self) is null ? 0 : 1);
        Invariant.Holds(_peers.Count == otherMembers + _nonMembers.Count);
        Invariant.Holds(IsAlone == (_peers.Count == 0 && Membership.IsAlone(self, Identity.DiskId)));
        foreach (var nonMember in _nonMembers)
            Invariant.Holds(Membership.Find(nonMember.Id) is null);
        foreach (var peer in _peers)
            Invariant.Holds(this[peer.Id] == peer && peer.Member == (Membership.Find(peer.Id) ?? FindNonMember(peer.Id)));

        var indexed = 0;
        foreach (var peer in _byId)
            indexed += peer is null ? 0 : 1;
        Invariant.Holds(indexed == _peers.Count);
    }
}
