namespace Quorate.Kernel.Consensus;

/// <summary>Selects the per-voter value that <see cref="PeerTracker.ReachedByMajority"/> evaluates.</summary>
internal enum VoterValue : byte
{
    Match,
    Round,
    Heard,
    Linked,
}

/// <summary>
/// Holds the current membership and a <see cref="Peer"/> for every other server that receives the log, and computes quorums over them.
/// </summary>
/// <remarks>
/// A member is identified by both its server id and its disk id. A server may find its own id listed with a different disk id, because its
/// disk was wiped or its log predates the disk's replacement. It then does not count its own vote and starts no election
/// (docs/design/membership.md#disk-ids).
/// </remarks>
internal sealed partial class PeerTracker(ServerId self, Settings settings, Limits limits, ITrace trace)
{
    private readonly Peer?[] _byId = new Peer?[byte.MaxValue + 1];
    private readonly List<Peer> _peers = [];
    private readonly List<Member> _nonMembers = [];

    /// <summary>The cluster id, disk id and format version that this member puts in the header of every frame.</summary>
    public PeerIdentity Identity { get; set; } = new(0, 0);

    /// <summary>The newest membership in the log.</summary>
    public Membership Membership { get; private set; } = Membership.Empty;

    public LinkStates Links { get; } = new(trace);

    /// <summary>The other members in ascending order, and then the non-members.</summary>
    public IReadOnlyList<Peer> All => _peers;

    /// <summary>Whether this server has no peers: it is the only member, and no non-member receives its log.</summary>
    public bool IsAlone { get; private set; }

    public bool HasNonMembers => _nonMembers.Count > 0;

    /// <summary>Whether this member is connected to a majority of the voters, counting itself.</summary>
    public bool IsMajorityLinked => ReachedByMajority(VoterValue.Linked, own: 1) == 1;

    /// <summary>Whether this member is disconnected from at least one voter.</summary>
    public bool LacksVoters
    {
        get
        {
            foreach (var peer in _peers)
                if (!Links.IsUp(peer.Id) && Membership.IsVoter(peer.Id))
                    return true;
            return false;
        }
    }

    public Peer? this[ServerId id] => _byId[id.Value];

    /// <summary>Enumerates <see cref="All"/> without allocating.</summary>
    public List<Peer>.Enumerator GetEnumerator() => _peers.GetEnumerator();

    /// <summary>Returns whether the given member is this server, by both server id and disk id.</summary>
    public bool IsSelf(Member member) => member.Id == self && member.Matches(Identity.DiskId);

    /// <summary>
    /// Returns whether the given peer is caught up: it is connected, counts towards quorums, and receives entries from the in-memory log
    /// rather than from the journal or a snapshot.
    /// </summary>
    public bool IsSynced(Peer peer) =>
        Links.IsUp(peer.Id) && peer.Counts && peer.Progress.State == ProgressState.Replicate && peer.Progress.Match > LogIndex.Zero;

    /// <summary>Returns the peer with the given server id and disk id, or null.</summary>
    public Peer? Find(ServerId id, ulong diskId) => this[id] is { } peer && peer.Member.Matches(diskId) ? peer : null;

    public Member? FindNonMember(ServerId id)
    {
        foreach (var nonMember in _nonMembers)
            if (nonMember.Id == id)
                return nonMember;
        return null;
    }

    /// <summary>
    /// Returns the peer that sent a frame. Returns null, with one warning per link, if the sender is unknown or its disk id differs from
    /// the membership's.
    /// </summary>
    public Peer? CheckSender(ServerId from, in PeerMessage message)
    {
        var peer = this[from];
        if (peer is not null && peer.Member.Matches(message.Sender.DiskId))
            return peer;
        if (peer?.Member.DiskId == 0)
            return null;   // no warning: the leader is about to record this member's disk id in the membership
        peer?.HasOtherDisk = true;
        if (Links.HasWarned(from))
            return null;
        if (peer is null)
            Links.Warn(from, $"Server {from} is not a member of the cluster. Its votes and acknowledgements are ignored.");
        else
            Links.Warn(from, $"Member {from} has a different data directory than it joined with. Its votes and acknowledgements "
                + $"are ignored. If its disk was lost, accept the new one: quorate members replace {from}");
        return null;
    }

    /// <summary>Records that a link has opened or closed.</summary>
    public void Linked(ServerId id, bool isUp)
    {
        Links.Reset(id, isUp);
        this[id]?.HasOtherDisk = false;
        this[id]?.Link.ConnectionChanged();
    }

    /// <summary>
    /// Makes the given membership the current one, and updates the peers. Replication to new peers starts after <paramref name="last"/>,
    /// the end of the log.
    /// </summary>
    public void SwitchTo(Membership membership, LogIndex last, Instant now)
    {
        Membership = membership;
        _nonMembers.RemoveAll(nonMember => membership.Find(nonMember.Id) is not null);
        IsAlone = membership.IsAlone(self, Identity.DiskId) && !HasNonMembers;
        foreach (var peer in _peers)
        {
            var next = membership.Find(peer.Id) ?? FindNonMember(peer.Id);
            if (next is null || !peer.Member.Matches(next.DiskId))
                _byId[peer.Id.Value] = null;
        }
        _peers.Clear();
        for (var i = 0; i < membership.Members.Count; i++)
            if (membership.Members[i].Id != self)
                Track(membership.Members[i], last, now);
        foreach (var nonMember in _nonMembers)
            Track(nonMember, last, now);
    }

    /// <summary>
    /// Adds the given non-member, replacing any other non-member with the same server id. Does nothing if it is already tracked.
    /// </summary>
    public void AddNonMember(Member nonMember, LogIndex last, Instant now)
    {
        if (FindNonMember(nonMember.Id) == nonMember)
            return;
        RemoveNonMember(nonMember.Id, last, now);
        _nonMembers.Add(nonMember);
        SwitchTo(Membership, last, now);
    }

    public void RemoveNonMember(ServerId id, LogIndex last, Instant now)
    {
        if (_nonMembers.RemoveAll(nonMember => nonMember.Id == id) > 0)
            SwitchTo(Membership, last, now);
    }

    public void ClearNonMembers(LogIndex last, Instant now)
    {
        if (!HasNonMembers)
            return;
        _nonMembers.Clear();
        SwitchTo(Membership, last, now);
    }

    /// <summary>
    /// Returns the highest value of the given kind, such as the match index, that a majority of the voters has reached. A joint membership
    /// needs a majority of both the old and the new voters. <paramref name="own"/> is this member's value.
    /// </summary>
    public ulong ReachedByMajority(VoterValue kind, ulong own)
    {
        var voters = Membership.VoterSpan;
        var leaving = Membership.OutgoingSpan;
        Span<ulong> incoming = stackalloc ulong[voters.Length], outgoing = stackalloc ulong[leaving.Length];
        CollectValues(voters, kind, own, incoming);
        CollectValues(leaving, kind, own, outgoing);
        return JointQuorum.ReachedByMajority(incoming, outgoing);
    }

    /// <summary>
    /// Returns whether this member and the given peer alone form a quorum. A joint membership needs a majority of both the old and the new
    /// voters.
    /// </summary>
    public bool IsQuorumWith(Peer peer) =>
        peer.Counts && IsMajorityWith(peer, Membership.VoterSpan) && IsMajorityWith(peer, Membership.OutgoingSpan);

    private bool IsMajorityWith(Peer peer, ReadOnlySpan<Member> voters)
    {
        var count = 0;
        foreach (var voter in voters)
            if (IsSelf(voter) || voter.Id == peer.Id)
                count++;
        return voters.IsEmpty || count >= Quorum.Majority(voters.Length);
    }

    private void CollectValues(ReadOnlySpan<Member> voters, VoterValue kind, ulong own, Span<ulong> values)
    {
        for (var i = 0; i < voters.Length; i++)
            values[i] = IsSelf(voters[i]) ? own : ValueOf(this[voters[i].Id], kind);
    }

    private ulong ValueOf(Peer? peer, VoterValue kind) => kind switch
    {
        _ when peer is null => 0,
        VoterValue.Linked => Links.IsUp(peer.Id) ? 1ul : 0,
        _ when !peer.Counts => 0,
        VoterValue.Match => peer.Progress.Match.Value,
        VoterValue.Round => peer.Round,
        _ => (ulong)peer.HeardAt.Ticks,
    };

    private void Track(Member member, LogIndex last, Instant now)
    {
        Invariant.Holds(member.Id != self);
        ref var peer = ref _byId[member.Id.Value];
        if (peer is null)
        {
            peer = new(member, settings, limits);
            peer.BeginTerm(last, now);
        }
        if (peer.Member.PeerAddress != member.PeerAddress)
            peer.Link = new();   // reset the round-trip baseline, because the new address may be farther away
        peer.Member = member;
        _peers.Add(peer);
    }
}
