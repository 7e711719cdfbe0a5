namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks the safety rules of the autopilot, which changes the membership automatically (kernel/docs/design/autopilot.md). Only one cluster
/// may ever form. A voter must be able to start even if its members file omits it. A change needs a responsive majority of both the old and
/// the new voters, and may admit only servers that were reached at their listed addresses. It must either move toward a desired member list
/// that both majorities have, or replace one member's disk with an empty disk that has stayed connected long enough.
/// </summary>
/// <remarks>
/// The checker observes the servers' inputs and outgoing frames. It does not trust what they report about themselves in replies to the
/// leader's surveys. Without <c>Settings.Autopilot</c>, it checks the replacement of disks, and so begins to observe at the first wipe.
/// </remarks>
internal sealed class AutopilotRule(World world) : MemberChecker
{
    private sealed class Observed
    {
        /// <summary>Each desired member list that the server has read, with the time when it was last superseded.</summary>
        public Dictionary<Membership, TrueTime> WantedUntil { get; } = [];
        public Membership Wanted { get; set; } = Membership.Empty;

        /// <summary>For each link, the identity of the current peer, and the local time when its first frame arrived.</summary>
        public Dictionary<ulong, (PeerIdentity Sender, Instant Since)> Links { get; } = [];

        /// <summary>The peers that the host has confirmed to be reachable at their listed addresses.</summary>
        public HashSet<ulong> Reached { get; } = [];
        public (Term Term, Membership? Membership) Led { get; set; }
        public (TrueTime At, LogIndex Committed) LastSurvey { get; set; }
    }

    private readonly Observed[] _servers = [.. world.Scenario.Ids.Select(static _ => new Observed())];
    private readonly Dictionary<(ulong DiskId, Term Term), LogIndex> _acknowledged = [];
    // Servers that a committed membership has listed without a peer address. Their data directories may not record their own address, so
    // they are allowed to refuse to start.
    private readonly HashSet<ServerId> _leftWithoutAddress = [];
    private Membership _committed = Membership.Empty;
    private LogIndex _applied;
    private ulong _ensemble;

    private bool IsObserving => world.Scenario.Settings.Autopilot || world.Counts[FaultClass.Wipe] > 0;

    /// <summary>All desired member lists that servers have read from valid members files.</summary>
    private IEnumerable<Membership> Lists =>
        _servers.SelectMany(static server => server.WantedUntil.Keys).Where(static list => list.Voters.Count > 0);

    /// <inheritdoc/>
    public override void Started(ServerId member)
    {
        Of(member).Links.Clear();
        Of(member).Reached.Clear();
    }

    /// <summary>
    /// Checks that a starting server with a valid members file identified itself correctly. <paramref name="own"/> is the <c>server.N</c>
    /// line that it chose as its own, or null if it found none and refuses to start.
    /// </summary>
    public void Starts(MemberComputer member, ulong diskId, EnsembleMember? own)
    {
        if (own is not null && own.Id != member.Id)
            Report($"Server {member.Id} starts as server {own.Id}.");
        var isVoter = diskId != 0 && _committed.IsVoter(member.Id) && _committed.Includes(member.Id, diskId);
        if (own is null && isVoter && !_leftWithoutAddress.Contains(member.Id))
            Report($"Server {member.Id} cannot start, although it is a voter of {_committed} and has its disk.");
    }

    /// <summary>Records an input that a server is about to process.</summary>
    public override void Reads(MemberComputer member, in Input input)
    {
        if (!IsObserving)
            return;
        var server = Of(member.Id);
        switch (input.Kind)
        {
            case InputKind.Operator when input.Subject == (ulong)OperatorRequest.WantMembers:
                server.WantedUntil[server.Wanted] = world.Now;
                server.Wanted = Membership.TryDecode(input.Bytes, out var wanted) ? wanted : Membership.Empty;
                server.WantedUntil[server.Wanted] = TrueTime.Never;
                break;
            case InputKind.Operator when input.Subject == (ulong)OperatorRequest.ConfirmAddresses:
                foreach (var id in input.Bytes)
                    server.Reached.Add(id);
                break;
            case InputKind.PeerConnected or InputKind.PeerDisconnected:
                server.Links.Remove(input.Subject);
                server.Reached.Remove(input.Subject);
                break;
            case InputKind.PeerFrame when PeerCodec.TryRead(input.Bytes, out var message):
                if (server.Links.GetValueOrDefault(input.Subject).Sender != message.Sender)
                    server.Links[input.Subject] = (message.Sender, input.Now.Instant);
                break;
        }
    }

    public override void Sends(MemberComputer member, ServerId to, ReadOnlySpan<byte> frame)
    {
        if (!IsObserving)
            return;
        var kind = PeerCodec.KindOf(frame);
        if (kind == PeerKind.SurveyQuery)
            Of(member.Id).LastSurvey = (world.Now, member.Server!.Raft.Committed);
        if (kind is not (PeerKind.AppendResponse or PeerKind.HeartbeatResponse) || !PeerCodec.TryRead(frame, out var message))
            return;
        var key = (message.Sender.DiskId, message.Term);
        var matched = AppendResponse.Read(message.Body).Matched;
        if (matched > _acknowledged.GetValueOrDefault(key))
            _acknowledged[key] = matched;
    }

    public override void Stepped(MemberComputer member)
    {
        if (!IsObserving)
            return;
        var server = member.Server!;
        var isOnlyAuthor = world.Scenario.Settings.Autopilot;
        if (_ensemble == 0)
            _ensemble = server.Identity.Ensemble;
        if (isOnlyAuthor && server.Identity.Ensemble != 0 && server.Identity.Ensemble != _ensemble)
            Report($"Server {member.Id} belongs to a second cluster, with members {server.Membership}.");

        var (term, before) = Of(member.Id).Led;
        Of(member.Id).Led = member.Leads ? (member.Term, server.Membership) : default;
        if (!member.Leads || term != member.Term || before is not { IsJoint: false } || !server.Membership.IsJoint)
            return;
        var next = server.Membership.LeaveJoint();
        // An operator's reconfig is not bound by these rules. It never raises the count of replaced disks.
        if (isOnlyAuthor || next.Members.Exists(it => it.Replacements.Count > before.Find(it.Id)?.Replacements.Count))
            CheckChange(member, before, next);
    }

    /// <inheritdoc/>
    public override void Applied(ServerId member, in AppliedEntry entry)
    {
        if (entry.Index <= _applied || entry.Command.Kind != CommandKind.Membership)
            return;
        var next = Membership.Decode(ReconfigDecision.Read(entry.Command.ReconfigDecision).Membership);
        _leftWithoutAddress.UnionWith(from listed in next.Members where listed.PeerAddress.Length == 0 select listed.Id);
        _applied = entry.Index;
        _committed = next;
    }

    private static HashSet<ServerId> IdsOf(Membership membership) => [.. membership.Members.Select(static member => member.Id)];

    private static List<ServerId> Replaced(Membership before, Membership next) =>
        [.. from member in before.Members where member.DiskId != 0 && next.Find(member.Id)?.DiskId == 0 select member.Id];

    private static bool IsMajority(Membership membership, Func<Member, bool> counts) =>
        membership.Voters.Count(counts) > membership.Voters.Count / 2;

    private static HashSet<ServerId> VotersOf(Membership membership) => [.. membership.Voters.Select(static voter => voter.Id)];

    private static bool HaveSameRoles(Membership one, Membership other) =>
        IdsOf(one).SetEquals(IdsOf(other)) && VotersOf(one).SetEquals(VotersOf(other));

    private static bool HasAddresses(Membership membership, Member member) =>
        membership.Find(member.Id) is { } it && it.PeerAddress == member.PeerAddress && it.ClientAddress == member.ClientAddress;

    private void CheckChange(MemberComputer leader, Membership before, Membership next)
    {
        var change = $"Member {leader.Id} changes the cluster from {before} to {next}";
        var added = next.Members.FindAll(member => before.Find(member.Id) is null);
        var promoted = next.Voters.Where(voter => before.IsObserver(voter.Id));
        if (!IsMajority(before, Works) || !IsMajority(next, Works) || !added.Concat(promoted).All(Works))
            Report($"{change}, but a majority, a new member or a new voter has flushed nothing since the last survey.");

        var replaced = Replaced(before, next);
        if (!next.Members.Except(added).All(member => HasAddresses(before, member)))
            Report($"{change}, and gives a member another address.");
        if (!replaced.Concat(added.Select(static member => member.Id)).All(id => Of(leader.Id).Reached.Contains(id.Value)))
            Report($"{change}, and accepts a server that its host has not reached at its address.");

        var keepsRoles = HaveSameRoles(before, next);
        if (replaced is [var id] && keepsRoles && before.Members.All(member => member.DiskId != 0 || IsUnwanted(member)))
            CheckNewDisk(leader, before.Find(id)!);
        else if (replaced.Count > 0 || keepsRoles)
            Report($"{change}, and replaces a disk beside another change, or changes nothing.");
        else if (!Lists.Any(list => IsShared(list, leader, before) && IsShared(list, leader, next) && Justifies(list, before, next)))
            Report($"{change}, but no majority of both has had a list that asks for it since the last survey.");

        bool Works(Member member) =>
            member.Id == leader.Id || _acknowledged.GetValueOrDefault((member.DiskId, leader.Term)) > Of(leader.Id).LastSurvey.Committed;

        bool IsUnwanted(Member member) => Lists.Any(list => list.Find(member.Id) is null && IsShared(list, leader, before));
    }

    /// <summary>
    /// Returns whether the desired member list <paramref name="list"/> justifies changing the membership from <paramref name="before"/> to
    /// <paramref name="next"/>. The change must either only add or promote members as the list asks, or produce exactly that list. The
    /// voter count therefore never falls below the smaller of the previous and desired counts.
    /// </summary>
    private static bool Justifies(Membership list, Membership before, Membership next)
    {
        var takesNothingAway = IdsOf(next).IsSupersetOf(IdsOf(before)) && VotersOf(next).IsSupersetOf(VotersOf(before));
        var addsOnlyWanted = next.Members.All(member => before.Find(member.Id) is not null || HasAddresses(list, member))
            && VotersOf(list).IsSupersetOf(VotersOf(next).Except(VotersOf(before)));
        return addsOnlyWanted && (takesNothingAway || HaveSameRoles(list, next));
    }

    /// <summary>
    /// Returns whether a majority of the voters in <paramref name="membership"/> had the given desired member list at some time since the
    /// leader last polled them with a survey.
    /// </summary>
    private bool IsShared(Membership list, MemberComputer leader, Membership membership) => IsMajority(
        membership, voter => Of(voter.Id).WantedUntil.TryGetValue(list, out var until) && until >= Of(leader.Id).LastSurvey.At);

    private void CheckNewDisk(MemberComputer leader, Member member)
    {
        var isLinked = Of(leader.Id).Links.TryGetValue(member.Id.Value, out var link);
        if (!leader.Settings.AcceptsNewDisks)
            Report($"Member {leader.Id} accepts a new disk of member {member.Id}, although that is turned off.");
        else if (!isLinked || link.Sender.Ensemble != 0 || link.Sender.DiskId == member.DiskId)
            Report($"Member {leader.Id} gives up the disk of member {member.Id}, although it hears no other, empty one there.");
        else if (leader.Clock.Read(world.Now).Instant - link.Since < leader.Settings.NewDiskStableTime)
            Report($"Member {leader.Id} accepts a disk of member {member.Id} that has not been stable for long enough.");
    }

    private Observed Of(ServerId id) => _servers[world.NodeOf(id)];
}
