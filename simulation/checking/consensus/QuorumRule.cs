using Quorate.Kernel.Members;

namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks the quorum rules of Raft. A member votes once per term, and only for a candidate whose log is up to date. A leader has the votes
/// of a majority, and commits only entries that a majority has acknowledged. A joint membership needs both of its majorities. It begins
/// only if both have responded since the reconfig reached the leader, and ends only after it is committed. A member uses the last
/// membership in its log. A cluster's sole voter votes for no other member (kernel/docs/design/consensus.md#the-only-voter).
/// </summary>
/// <remarks>
/// A wrong majority loses data only if further faults follow at the right moments. So this checker counts the votes and acknowledgements
/// that members send. It tells members apart by their disk ids, as the kernel must.
/// </remarks>
internal sealed class QuorumRule(World world, DiskFirst disks) : MemberChecker
{
    private readonly Dictionary<(ulong DiskId, Term Term), ServerId> _votes = [];
    private readonly Dictionary<(ulong DiskId, Term Term), LogIndex> _acknowledged = [];
    private readonly bool[] _hasNewLog = new bool[byte.MaxValue + 1];
    private readonly (Term Term, LogPosition End, bool HasInstalled)[] _termStarts = new (Term, LogPosition, bool)[byte.MaxValue + 1];
    private readonly Term[] _enteredAsOnlyVoter = new Term[byte.MaxValue + 1];
    private readonly Dictionary<(ServerId Candidate, Term Term), VoteRequest> _requests = [];
    private readonly Term[] _respondedIn = new Term[world.Scenario.Servers];
    private readonly Dictionary<ulong, TrueTime> _respondedByDiskId = [];
    private readonly (Term Term, bool IsJoint, TrueTime PendingSince)[] _leading = new (Term, bool, TrueTime)[world.Scenario.Servers];
    private readonly Leadership?[] _leaderships = new Leadership?[world.Scenario.Servers];
    private readonly List<(Leadership Leadership, TrueTime End)> _ended = [];
    private readonly LogPosition[] _checkedEnds = new LogPosition[world.Scenario.Servers];

    /// <summary>Returns whether any member that led at or after the given time has had responses from a quorum since then.</summary>
    public bool HasMajorityRespondedSince(TrueTime since) => _leaderships.Any(it => it is not null && HaveResponded(it, since))
        || _ended.Exists(it => it.End >= since && HaveResponded(it.Leadership, since));

    /// <summary>Returns whether a leader and the given server alone form a quorum. A joint membership needs both majorities.</summary>
    public bool IsMajorityWith(Server leader, ulong diskId) =>
        HasMajorities(leader.Membership, disk => disk == leader.Identity.DiskId || disk == diskId);

    /// <summary>Returns whether the member's vote in its current term has already gone out in a message.</summary>
    public bool HasSentVote(Raft raft) => _votes.TryGetValue((raft.Identity.DiskId, raft.Term), out var vote) && vote == raft.VotedFor;

    /// <summary>Tracks which membership each leader uses, and when it stops using it.</summary>
    public override void Stepped(MemberComputer member)
    {
        var (before, membership) = (_leaderships[member.Node], member.Leads ? member.Server!.Membership : null);
        if (ReferenceEquals(before?.Membership, membership))
            return;
        if (before is not null)
            _ended.Add((before, world.Now));
        _leaderships[member.Node] = membership is null ? null : new(member.Server!.Identity.DiskId, membership);
    }

    /// <summary>Records and checks the votes and acknowledgements that a member sends, and checks the membership that it uses.</summary>
    public override void Sends(MemberComputer member, ServerId to, ReadOnlySpan<byte> frame)
    {
        if (_hasNewLog[member.Id.Value])
            CheckMembership(member);
        if (world.MayHaveChangedMembership && member.Leads)
            CheckChange(member);
        if (PeerCodec.KindOf(frame) == PeerKind.Heartbeat && member.Leads && _respondedIn[world.NodeOf(to)] < member.Term
            && Heartbeat.Read(frame[PeerCodec.HeaderBytes..]).Commit > LogIndex.Zero)
            Report($"Member {member.Id} counts on the log of member {to}, which has not responded in term {member.Term}.");
        if (PeerCodec.KindOf(frame) is not (PeerKind.Vote or PeerKind.VoteResponse or PeerKind.AppendResponse or PeerKind.HeartbeatResponse)
            || !PeerCodec.TryRead(frame, out var message))
            return;
        var key = (message.Sender.DiskId, message.Term);
        switch (message.Kind)
        {
            case PeerKind.Vote:
                Voted(member, key, member.Id);
                _requests[(member.Id, message.Term)] = VoteRequest.Read(message.Body);
                break;
            case PeerKind.VoteResponse when VoteResponse.Read(message.Body).Granted:
                Voted(member, key, to);
                if (_requests.TryGetValue((to, message.Term), out var request))
                    CheckLogs(member, to, request);
                else
                    Report($"Member {member.Id} votes in term {message.Term} for member {to}, which has not asked for a vote.");
                if (_enteredAsOnlyVoter[member.Id.Value] == message.Term && IsOnlyVoter(member.Id, member.Server!.Raft))
                    Report($"Member {member.Id} is the only voter, and votes for member {to} in term {message.Term}.");
                break;
            case PeerKind.AppendResponse or PeerKind.HeartbeatResponse:
                _respondedIn[member.Node] = new(Math.Max(message.Term.Value, _respondedIn[member.Node].Value));
                _respondedByDiskId[message.Sender.DiskId] = world.Now;
                if (AppendResponse.Read(message.Body) is { RepairToken: 0 } response
                    && response.Matched > _acknowledged.GetValueOrDefault(key))
                    _acknowledged[key] = response.Matched;
                break;
        }
    }

    /// <inheritdoc/>
    public override void Started(ServerId member) => (_hasNewLog[member.Value], _termStarts[member.Value]) = (true, default);

    /// <inheritdoc/>
    public override void Truncated(ServerId member, LogIndex keep) => _hasNewLog[member.Value] = true;

    /// <inheritdoc/>
    public override void Installed(ServerId member, LogIndex index, Zxid zxid, Digest digest) =>
        _hasNewLog[member.Value] = _termStarts[member.Value].HasInstalled = true;

    /// <inheritdoc/>
    public override void Became(ServerId member, Role role, Term term, ServerId leader)
    {
        var raft = world.Members[world.NodeOf(member)].Server!.Raft;
        if (term > _termStarts[member.Value].Term)
        {
            _termStarts[member.Value] = (term, raft.Log.LastPosition, HasInstalled: false);
            _enteredAsOnlyVoter[member.Value] = IsOnlyVoter(member, raft) ? term : default;
        }
        if (role == Role.Leader
            && !HasMajorities(raft.Membership, disk => disk == raft.Identity.DiskId || _votes.GetValueOrDefault((disk, term)) == member))
            Report($"Member {member} leads term {term} without the votes of a majority of {raft.Membership}.");
    }

    /// <inheritdoc/>
    public override void Committed(ServerId member, LogIndex index, Term term, ulong chain)
    {
        if (world.Members[world.NodeOf(member)] is { Leads: true } leader && leader.Term == term)
            CheckCommit(leader, index);
    }

    private void CheckCommit(MemberComputer leader, LogIndex index)
    {
        var raft = leader.Server!.Raft;
        var own = leader.Settings.FlushBeforeReply ? disks.FlushedBy(leader.Id) : LogIndex.Max;
        if (!HasMajorities(
            raft.Membership, disk => (disk == raft.Identity.DiskId ? own : _acknowledged.GetValueOrDefault((disk, raft.Term))) >= index))
            Report($"Member {leader.Id} commits entry {index} before a majority of {raft.Membership} has flushed it.");
    }

    private void Voted(MemberComputer member, (ulong DiskId, Term Term) key, ServerId candidate)
    {
        // A member with a corrupt disk may have lost the record of its first vote, so a second vote is not reported.
        if (_votes.TryGetValue(key, out var first) && first != candidate && !member.Disk.MayHaveLostData)
            Report($"Member {member.Id} votes for members {first} and {candidate} in term {key.Term}.");
        _votes[key] = candidate;
    }

    /// <summary>
    /// Checks that the candidate's log is at least as up to date as the voter's. The check allows for the voter's log growing while the
    /// vote was being flushed, through entries of the new leader, a repair, or a snapshot received earlier. Such growth is safe, because
    /// the voter has acknowledged none of it in an older term.
    /// </summary>
    private void CheckLogs(MemberComputer voter, ServerId candidate, VoteRequest request)
    {
        var end = _termStarts[voter.Id.Value] is { HasInstalled: true } start ? start.End : voter.Server!.Raft.Log.LastPosition;
        if (end.Term < request.Term && voter.Term == request.Term && !voter.Disk.MayHaveLostData
            && (end.Term > request.LastTerm || (end.Term == request.LastTerm && end.Index > request.LastIndex)))
            Report($"Member {voter.Id}, whose log ends at entry {end.Index} of term {end.Term}, votes for member {candidate}, "
                + $"whose log ends at entry {request.LastIndex} of term {request.LastTerm}.");
    }

    private void CheckMembership(MemberComputer member)
    {
        _hasNewLog[member.Id.Value] = false;
        var raft = member.Server!.Raft;
        var applied = member.Server.Machine.MembershipIn(raft.Identity.Ensemble);
        var last = applied.IsEmpty ? raft.AppliedMembership : Membership.Decode(applied);
        // The applied index and the log's base can be in either order: a restored member already has a state before Raft starts.
        var from = raft.Applied > raft.Log.Base ? raft.Applied : raft.Log.Base;
        for (var index = from.Next; index <= raft.Log.Last; index = index.Next)
            last = Reconfigurer.MembershipIn(raft.Log[index].Body) ?? last;
        if (!last.Equals(raft.Membership))
            Report($"Member {member.Id} uses the membership {raft.Membership}, but the last in its log is {last}.");
    }

    private void CheckChange(MemberComputer leader)
    {
        var (server, before) = (leader.Server!, _leading[leader.Node]);
        var since = before.Term == leader.Term ? TrueTime.Earlier(before.PendingSince, world.Now) : world.Now;
        _leading[leader.Node] = (leader.Term, server.Membership.IsJoint, server.HasPendingReconfig ? since : TrueTime.Never);
        if (before.Term == leader.Term && !before.IsJoint && server.Membership.IsJoint
            && !HaveResponded(new(server.Identity.DiskId, server.Membership), since))
            Report($"Member {leader.Id} begins the change to {server.Membership}, but no majority has responded since {since}.");
        var (raft, changes) = (server.Raft, 0);
        // Skip the scan if the log is unchanged. Reading the log is metered as server work, so it must not be repeated for every frame.
        if (!raft.IsEstablishedLeader || _checkedEnds[leader.Node] == raft.Log.LastPosition)
            return;
        _checkedEnds[leader.Node] = raft.Log.LastPosition;
        for (var index = raft.Committed.Next; index <= raft.Log.Last; index = index.Next)
            if (Reconfigurer.MembershipIn(raft.Log[index].Body) is { } next && ++changes > 1)
                Report($"Member {leader.Id} appends the membership {next} before the one in front of it is committed.");
    }

    private bool HaveResponded(Leadership leader, TrueTime since) => HasMajorities(
        leader.Membership, diskId => diskId == leader.DiskId || (_respondedByDiskId.TryGetValue(diskId, out var at) && at >= since));

    private static bool IsOnlyVoter(ServerId member, Raft raft) =>
        raft.IsIntact && raft.Membership is { IsJoint: false, Voters: [var voter] }
        && (voter.Id, voter.DiskId) == (member, raft.Identity.DiskId);

    private bool HasMajorities(Membership membership, Func<ulong, bool> agrees) =>
        HasMajority(membership.Voters, agrees) && (!membership.IsJoint || HasMajority(membership.Outgoing, agrees));

    private bool HasMajority(IReadOnlyList<Member> voters, Func<ulong, bool> agrees) =>
        voters.Count(voter => agrees(DiskIdOf(voter))) > voters.Count / 2;

    /// <summary>
    /// Returns the id of the disk whose votes and acknowledgements count for the given voter. After a takeover from ZooKeeper, the
    /// membership initially holds a wildcard instead, which stands for the disk that the member had at the takeover.
    /// </summary>
    private ulong DiskIdOf(Member voter) =>
        voter.DiskId == Member.AnyDiskId ? world.Members[world.NodeOf(voter.Id)].TakeoverDiskId : voter.DiskId;

    private sealed record Leadership(ulong DiskId, Membership Membership);
}
