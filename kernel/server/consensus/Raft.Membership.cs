namespace Quorate.Kernel.Consensus;

/// <summary>
/// The membership of the ensemble. A membership is in force as soon as its entry is in the log, and until the entry is truncated
/// (docs/design.md#reconfigurations).
/// </summary>
/// <remarks>
/// Joint consensus (thesis §4.3): a change is proposed as a joint membership. When that is applied, <see cref="MustLeaveJoint"/> tells the
/// present leader to propose the final one. Only one change is under way at a time.
/// <para>
/// A member is identified by id and disk id. A server with the same id and another disk id is not the member, because its disk was wiped
/// or its log is older than the change. It does not count its own vote and starts no election (docs/design.md#disk-ids).
/// </para>
/// </remarks>
internal sealed partial class Raft
{
    /// <summary>The values that are counted over the voters.</summary>
    private enum VoterValue : byte
    {
        Match,
        Round,
        Heard,
        Linked,
        MayFlush,
    }

    private readonly Progress?[] _progress = new Progress?[byte.MaxValue + 1];   // members and non-members by id
    private readonly List<Progress> _peers = [];                                 // the same in ascending order, without this member
    private readonly List<(LogIndex Index, Membership Membership)> _unapplied = [];
    private readonly bool[] _linked = new bool[byte.MaxValue + 1];
    private readonly bool[] _warned = new bool[byte.MaxValue + 1];                // members with a wrong identity, once for each link
    private bool _isAlone;

    /// <summary>The newest membership in the log.</summary>
    public Membership Membership { get; private set; } = Membership.Empty;

    /// <summary>The membership as of <see cref="Applied"/>, which belongs to a snapshot of the state.</summary>
    public Membership AppliedMembership { get; private set; } = Membership.Empty;

    /// <summary>
    /// The other members and, while this member leads, the non-members. Their replication state is valid only while this member leads.
    /// </summary>
    public IReadOnlyList<Progress> Peers => _peers;

    /// <summary>Whether this member belongs to the applied membership.</summary>
    public bool IsMember => AppliedMembership.Includes(Self, Identity.DiskId);

    /// <summary>Whether this member is the only one.</summary>
    public bool IsAlone => Membership.IsAlone(Self, Identity.DiskId);

    /// <summary>Whether this member is a voter, incoming or outgoing.</summary>
    public bool IsVoter => IsVoterOf(Membership);

    private bool IsSoleVoter => Membership.IsSoleVoter(Self, Identity.DiskId);

    /// <summary>Whether a change is under way. The next one has to wait.</summary>
    public bool IsChanging => _unapplied.Count > 0 || Membership.IsJoint;

    /// <summary>The first entry with a membership that is not applied yet; null if there is none.</summary>
    public LogIndex? FirstUnappliedMembership => _unapplied.Count > 0 ? _unapplied[0].Index : null;

    /// <summary>Whether the log holds a reconfig that is not applied yet.</summary>
    public bool HasReconfigToApply => _unapplied.Exists(static change => change.Membership.IsJoint);

    /// <summary>Whether this leader has to propose the end of the joint membership now (<c>Membership.LeaveJoint()</c>).</summary>
    public bool MustLeaveJoint => IsEstablishedLeader && Membership.IsJoint && _unapplied.Count == 0;

    /// <summary>Whether a committed membership is not applied yet. Until then this member starts no election.</summary>
    private bool HasMembershipToApply => _unapplied.Count > 0 && _unapplied[0].Index <= Committed;

    /// <summary>
    /// Whether this member is a voter, or was one before a change that may not be committed yet. Its log may be the only one that holds the
    /// change, and then no other member can be elected. Without a vote it does not count itself (thesis §4.2.2).
    /// </summary>
    private bool MayBeNeeded
    {
        get
        {
            var needed = IsVoter || IsVoterOf(AppliedMembership);
            foreach (var (_, membership) in _unapplied)
                needed |= IsVoterOf(membership);
            return needed;
        }
    }

    /// <summary>
    /// Puts a membership in force that the last appended entry sets. A leader's server calls this when it has proposed the entry.
    /// </summary>
    public void Adopt(LogIndex index, Membership membership, ClockReading now)
    {
        Invariant.Holds(index > Applied && index <= Log.Last && (_unapplied.Count == 0 || _unapplied[^1].Index < index));
        Failpoints?.Pass(Role == Role.Leader && Membership.IsJoint ? Failpoint.JointLeft : Failpoint.MembershipAppended);
        _unapplied.Add((index, membership));
        SwitchTo(membership, now);
        Commit();
    }

    private void ResetMembership(Membership membership, ClockReading now)
    {
        AppliedMembership = membership;
        _unapplied.Clear();
        SwitchTo(membership, now);
    }

    /// <summary>Restores the membership before the entries after an index, which are truncated.</summary>
    private void Revert(LogIndex index, ClockReading now)
    {
        Invariant.Holds(index >= Applied);
        var kept = _unapplied.Count;
        while (kept > 0 && _unapplied[kept - 1].Index > index)
            kept--;
        if (kept == _unapplied.Count)
            return;
        _unapplied.RemoveRange(kept, _unapplied.Count - kept);
        SwitchTo(kept == 0 ? AppliedMembership : _unapplied[^1].Membership, now);
    }

    private void ApplyMemberships()
    {
        while (_unapplied.Count > 0 && _unapplied[0].Index <= Applied)
        {
            AppliedMembership = _unapplied[0].Membership;
            _unapplied.RemoveAt(0);
        }
    }

    private void SwitchTo(Membership membership, ClockReading now)
    {
        Membership = membership;
        _nonMembers.RemoveAll(nonMember => membership.Find(nonMember.Id) is not null);
        Invariant.Holds(_nonMembers.Count == 0 || Role == Role.Leader);
        _isAlone = IsAlone && _nonMembers.Count == 0;
        foreach (var peer in _peers)
            if ((membership.Find(peer.Id) ?? FindNonMember(peer.Id)) is not { } next || !peer.Member.Matches(next.DiskId))
                _progress[peer.Id.Value] = null;
        _peers.Clear();
        for (var i = 0; i < membership.Members.Count; i++)
            if (membership.Members[i] is { } member && member.Id != Self)
                _peers.Add(ProgressOf(member, now));
        foreach (var nonMember in _nonMembers)
            _peers.Add(ProgressOf(nonMember, now));
    }

    private bool IsVoterOf(Membership membership) => membership.IsVoter(Self) && membership.Includes(Self, Identity.DiskId);

    /// <summary>Returns whether a voter is this member itself.</summary>
    private bool IsSelf(Member voter) => voter.Id == Self && voter.Matches(Identity.DiskId);

    private Progress ProgressOf(Member member, ClockReading now)
    {
        Invariant.Holds(member.Id != Self);
        ref var progress = ref _progress[member.Id.Value];
        if (progress is null)
        {
            progress = new(member, limits);
            if (Role == Role.Leader)
                progress.Begin(Log.Last, now.Instant);
        }
        progress.Member = member;
        return progress;
    }

    /// <summary>
    /// Returns the sender of an answer, or null if its disk id differs from the membership's, as after its disk was wiped.
    /// </summary>
    private Progress? FindSender(ServerId from, in PeerMessage message)
    {
        var peer = _progress[from.Value];
        if (peer is not null && peer.Member.Matches(message.Sender.DiskId))
            return peer;
        if (peer?.Member.DiskId == 0)
            return null;   // the leader is about to append its disk id
        peer?.HasOtherDisk = true;
        if (!_warned[from.Value])
            trace.Log(LogSeverity.Warning, 0, peer is null
                ? $"Server {from} is not a member of the ensemble. Its votes and acknowledgements are ignored."
                : $"Member {from} has another data folder than when it joined. Its votes and acknowledgements are ignored. "
                    + $"If its disk was lost, accept the new one: quorate members replace {from}");
        _warned[from.Value] = true;
        return null;
    }

    /// <summary>Returns the highest value that a majority of the voters has reached, of each half if the membership is joint.</summary>
    private ulong ReachedByMajority(VoterValue figure, ulong own)
    {
        var voters = Membership.VoterSpan;
        var leaving = Membership.OutgoingSpan;
        Span<ulong> incoming = stackalloc ulong[voters.Length], outgoing = stackalloc ulong[leaving.Length];
        return JointQuorum.ReachedByMajority(ValuesOf(voters, figure, own, incoming), ValuesOf(leaving, figure, own, outgoing));
    }

    private ReadOnlySpan<ulong> ValuesOf(ReadOnlySpan<Member> voters, VoterValue figure, ulong own, Span<ulong> figures)
    {
        for (var i = 0; i < voters.Length; i++)
            figures[i] = IsSelf(voters[i]) ? own : _progress[voters[i].Id.Value] is { } peer ? ValueOf(peer, figure) : 0;
        return figures[..voters.Length];
    }

    private ulong ValueOf(Progress peer, VoterValue figure) => figure switch
    {
        VoterValue.Match => peer.CountedMatch.Value,
        VoterValue.Linked => _linked[peer.Id.Value] ? 1ul : 0,
        _ when !peer.Counts => 0,
        VoterValue.Round => peer.Round,
        VoterValue.MayFlush => MayFlush(peer) ? 1ul : 0,
        _ => (ulong)peer.HeardAt.Ticks,
    };
}
