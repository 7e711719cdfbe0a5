namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks that a member whose touch reports go unanswered disconnects ordinary ZooKeeper clients early enough for them to move to another
/// member before their sessions expire (kernel/docs/design/sessions.md#unanswered-touch-reports).
/// </summary>
/// <remarks>
/// After the first unanswered report, only a new handshake can confirm a session. So the connection must be closed two thirds of the
/// session timeout after that report or the handshake, whichever is later. The member may always wait as long as an ordinary election
/// takes. All times are on the member's own clock.
/// </remarks>
internal sealed class UnconfirmedSessions(World world) : MemberChecker
{
    /// <summary>
    /// How many heartbeat intervals late a member may close the connection: one each for starting to wait for the leader's response, for
    /// the periodic check, and for timer delay.
    /// </summary>
    private const int LateIntervals = 3;

    /// <summary>
    /// How long a host that was stalled may drain its sockets before it treats the leader's response as missing: two rounds of one second.
    /// </summary>
    private static readonly TimeSpan DrainTime = TimeSpan.FromSeconds(2);

    private readonly MemberTimes[] _members = new MemberTimes[world.Scenario.Servers];

    /// <inheritdoc/>
    public override void Started(ServerId member) => _members[world.NodeOf(member)] = new();

    /// <inheritdoc/>
    public override void Reads(MemberComputer member, in Input input)
    {
        var times = _members[member.Node];
        times.Now = input.Now.Instant;
        if (times.Now + -member.Settings.HeartbeatInterval / 10 > member.Server!.NextDeadline)
            times.LateAt = times.Now;
        if (input.Kind == InputKind.PeerFrame && PeerCodec.KindOf(input.Bytes) == PeerKind.Confirmed)
            times.UnansweredSince = null;
        else if (input.Kind == InputKind.ClientClosed)
            times.GrantedAt.Remove(new(input.Subject));
    }

    /// <inheritdoc/>
    public override void Sends(MemberComputer member, ServerId to, ReadOnlySpan<byte> frame)
    {
        var times = _members[member.Node];
        if (PeerCodec.KindOf(frame) == PeerKind.TouchReport)
            times.UnansweredSince ??= times.Now;
    }

    /// <inheritdoc/>
    public override void Stepped(MemberComputer member)
    {
        var times = _members[member.Node];
        var server = member.Server!;
        var hasBegunToWait = times.LastBatchAt > times.UnansweredSince;
        if (!hasBegunToWait && server.ElectionTimeout > times.ElectionTimeout)
            // The server's own value can be trusted here, because the RaisedTimeout check in Liveness reports an unjustified one.
            times.ElectionTimeout = server.ElectionTimeout;
        if (times.UnansweredSince is null)
            return;
        var takesRequests = server.Lifecycle is { ProcessesRequests: true, AcceptsRequests: true };
        if (server.Leads || server.Raft.IsAlone || !takesRequests)
            times.UnansweredSince = null;
    }

    /// <inheritdoc/>
    public override void BatchEnded(MemberComputer member)
    {
        var times = _members[member.Node];
        times.LastBatchAt = times.Now;
    }

    /// <inheritdoc/>
    public override void Replies(MemberComputer member, ClientLink? link, ReadOnlySpan<byte> frames)
    {
        if (link is not { IsOfPlainClient: true, IsOpenAtMember: true, IsReadOnly: false, HasSentLastRequest: false })
            return;
        var times = _members[member.Node];
        if (times.GrantedAt.TryAdd(link.Id, times.Now) || times.UnansweredSince is not { } since)
            return;
        var mustMoveAt = Instant.Later(since, times.GrantedAt[link.Id]) + link.Timeout * 2 / 3;
        var election = 2 * times.ElectionTimeout + member.Settings.ElectionTimeout;
        var mustKnowAt = Instant.Later(since + election, times.LateAt + DrainTime);
        if (times.LastBatchAt > Instant.Later(mustMoveAt, mustKnowAt) + LateIntervals * member.Settings.HeartbeatInterval)
            Report($"Member {member.Id} has had no response to its touch reports for {ScenarioValueText.Span(times.Now - since)}, but "
                + $"still serves {link.Client.Name}, whose session timeout is {ScenarioValueText.Span(link.Timeout)}.");
    }

    private sealed class MemberTimes
    {
        public Instant Now { get; set; }
        public Instant LastBatchAt { get; set; }
        public Instant LateAt { get; set; }
        public TimeSpan ElectionTimeout { get; set; }   // the member's longest election timeout before it began to wait for a response
        public Instant? UnansweredSince { get; set; }
        public Dictionary<ConnectionId, Instant> GrantedAt { get; } = [];
    }
}
