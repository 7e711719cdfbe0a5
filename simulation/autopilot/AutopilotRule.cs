namespace Quorate.Simulation.Checking;

/// <summary>
/// The checker of the autopilot (kernel/docs/design.md#autopilot). There is only one ensemble. Each change has working majorities. It
/// follows a list that both majorities have, or replaces one disk by a stable, empty one, and not too often.
/// </summary>
/// <remarks>It judges by the inputs that servers have read and the frames that they have sent, and uses no answer to a survey.</remarks>
internal sealed class AutopilotRule(World world) : Checker
{
    /// <summary>The largest difference between the wall clocks of two leaders, with their drift.</summary>
    private static readonly TimeSpan ClockSkew = TimeSpan.FromSeconds(2.5);

    private sealed class Observed
    {
        /// <summary>The lists that the server has had, each with the time at which it last read another one in its place.</summary>
        public Dictionary<Membership, TrueTime> WantedUntil { get; } = [];
        public Membership Wanted { get; set; } = Membership.Empty;

        /// <summary>For each link, the sender of its frames, and since when there has been no other, by the server's clock.</summary>
        public Dictionary<ulong, (PeerIdentity Sender, Instant Since)> Links { get; } = [];
        public (Term Term, Membership? Membership) Led { get; set; }
        public (TrueTime At, LogIndex Committed) LastSurvey { get; set; }
    }

    private readonly Observed[] _servers = [.. world.Scenario.Ids.Select(static _ => new Observed())];
    private readonly Dictionary<(ulong Birth, Term Term), LogIndex> _acknowledged = [];
    private readonly Dictionary<ServerId, WallTime> _replacedAt = [];
    private Membership _committed = Membership.Empty;
    private LogIndex _applied;
    private ulong _ensemble;

    /// <inheritdoc/>
    public override void Started(ServerId member) => Of(member).Links.Clear();

    /// <summary>Records an input that a server is about to process.</summary>
    public void Reads(MemberComputer member, in Input input)
    {
        var server = Of(member.Id);
        switch (input.Kind)
        {
            case InputKind.Operator when input.Subject == (ulong)OperatorRequest.WantMembers:
                server.WantedUntil[server.Wanted] = world.Now;
                server.Wanted = Membership.TryDecode(input.Bytes, out var wanted) ? wanted : Membership.Empty;
                server.WantedUntil[server.Wanted] = TrueTime.Never;
                break;
            case InputKind.PeerConnected or InputKind.PeerDisconnected:
                server.Links.Remove(input.Subject);
                break;
            case InputKind.PeerFrame when PeerCodec.TryRead(input.Bytes, out var message):
                if (server.Links.GetValueOrDefault(input.Subject).Sender != message.Sender)
                    server.Links[input.Subject] = (message.Sender, input.Now.Instant);
                break;
        }
    }

    public void Sends(MemberComputer member, ReadOnlySpan<byte> frame)
    {
        var kind = PeerCodec.KindOf(frame);
        if (kind == PeerKind.SurveyQuery)
            Of(member.Id).LastSurvey = (world.Now, member.Server!.Raft.Committed);
        if (kind is not (PeerKind.AppendAnswer or PeerKind.HeartbeatAnswer) || !PeerCodec.TryRead(frame, out var message))
            return;
        var key = (message.Sender.Birth, message.Term);
        var matched = FollowerAnswer.Read(message.Body).Matched;
        if (matched > _acknowledged.GetValueOrDefault(key))
            _acknowledged[key] = matched;
    }

    public void Stepped(MemberComputer member)
    {
        var server = member.Server!;
        if (_ensemble == 0)
            _ensemble = server.Identity.Ensemble;
        if (server.Identity.Ensemble != 0 && server.Identity.Ensemble != _ensemble)
            Report($"Server {member.Id} belongs to a second ensemble, of {server.Membership}.");

        var (term, before) = Of(member.Id).Led;
        Of(member.Id).Led = member.Leads ? (member.Term, server.Membership) : default;
        if (member.Leads && term == member.Term && before is { IsJoint: false } && server.Membership.IsJoint)
            CheckChange(member, before, server.Membership.LeaveJoint());
    }

    /// <inheritdoc/>
    public override void Applied(ServerId member, in AppliedEntry entry)
    {
        if (entry.Index <= _applied || entry.Command.Kind != CommandKind.Membership)
            return;
        var next = Membership.Decode(ReconfigDecision.Read(entry.Command.ReconfigDecision).Membership);
        foreach (var id in Replaced(_committed, next))
        {
            var least = world.Scenario.Settings.ReplacementInterval - ClockSkew;
            if (_replacedAt.TryGetValue(id, out var last) && entry.Time.Milliseconds - last.Milliseconds < least.TotalMilliseconds)
                Report($"Entry {entry.Index} replaces the disk of member {id} again too soon.");
            _replacedAt[id] = entry.Time;
        }
        foreach (var removed in IdsOf(_committed).Except(IdsOf(next)))
            _replacedAt.Remove(removed);
        _applied = entry.Index;
        _committed = next;
    }

    private static HashSet<ServerId> IdsOf(Membership membership) => [.. membership.Members.Select(static member => member.Id)];

    private static List<ServerId> Replaced(Membership before, Membership next) =>
        [.. from member in before.Members where member.Birth != 0 && next.Find(member.Id)?.Birth == 0 select member.Id];

    private static bool IsMajority(Membership membership, Func<Member, bool> counts) =>
        membership.Voters.Count(counts) > membership.Voters.Count / 2;

    private void CheckChange(MemberComputer leader, Membership before, Membership next)
    {
        var change = $"Member {leader.Id} changes the ensemble from {before} to {next}";
        var added = next.Members.Where(member => before.Find(member.Id) is null);
        if (!IsMajority(before, Works) || !IsMajority(next, Works) || !added.All(Works))
            Report($"{change}, but a majority or a new member has flushed nothing since the last survey.");

        var replaced = Replaced(before, next);
        var keepsIds = IdsOf(before).SetEquals(IdsOf(next));
        if (replaced is [var id] && keepsIds && before.IsComplete)
            CheckNewDisk(leader, before.Find(id)!);
        else if (replaced.Count > 0 || keepsIds)
            Report($"{change}, and replaces a disk beside another change, or changes nothing.");
        else if (!_servers.SelectMany(static server => server.WantedUntil.Keys).Any(list => Justifies(list, leader, before, next)))
            Report($"{change}, but no majority of both has had a list that asks for it since the last survey.");

        bool Works(Member member) =>
            member.Id == leader.Id || _acknowledged.GetValueOrDefault((member.Birth, leader.Term)) > Of(leader.Id).LastSurvey.Committed;
    }

    private bool Justifies(Membership list, MemberComputer leader, Membership before, Membership next)
    {
        var onlyAdds = IdsOf(next).IsSupersetOf(IdsOf(before)) && IdsOf(list).IsSupersetOf(IdsOf(next).Except(IdsOf(before)));
        return (onlyAdds || IdsOf(list).SetEquals(IdsOf(next))) && IsMajority(before, HasList) && IsMajority(next, HasList);

        bool HasList(Member voter) => Of(voter.Id).WantedUntil.TryGetValue(list, out var until) && until >= Of(leader.Id).LastSurvey.At;
    }

    private void CheckNewDisk(MemberComputer leader, Member member)
    {
        var isLinked = Of(leader.Id).Links.TryGetValue(member.Id.Value, out var link);
        if (!isLinked || link.Sender.Ensemble != 0 || link.Sender.Birth == member.Birth)
            Report($"Member {leader.Id} gives up the disk of member {member.Id}, although it hears no other, empty one there.");
        else if (leader.Clock.Read(world.Now).Instant - link.Since < leader.Settings.NewDiskStableTime)
            Report($"Member {leader.Id} accepts a disk of member {member.Id} that has not been stable for long enough.");
    }

    private Observed Of(ServerId id) => _servers[world.NodeOf(id)];
}
