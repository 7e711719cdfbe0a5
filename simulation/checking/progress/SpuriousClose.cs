namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks that members do not close client connections without cause. A member that has been settled (connected to a working leader,
/// without faults) for a while may close a connection only for a reason that the simulator can verify: the client's input, the session's
/// state, or the member's limits. A leader change is not a reason, so the rule still applies to established connections for a while after
/// the member has lost its leader.
/// </summary>
internal sealed class SpuriousClose(World world) : MemberChecker
{
    private readonly Dictionary<SessionId, (TrueTime Previous, TrueTime Last)> _attachedAt = [];
    private readonly Dictionary<LogIndex, TrueTime> _firstAppliedAt = [];
    private readonly HashSet<SessionId> _closing = [];   // sessions whose expiry is decided, but may not be committed yet
    private readonly TrueTime[] _installedAt = new TrueTime[world.Scenario.Servers];
    private readonly bool[] _mustStop = new bool[world.Scenario.Servers];
    private readonly TrueTime[] _nextSampleAt = new TrueTime[world.Scenario.Servers];
    private readonly TrueTime?[] _lastSettledAt = new TrueTime?[world.Scenario.Servers];
    private LogIndex _applied;

    /// <summary>
    /// Returns whether the given limits are so low that a server may disconnect even a well-behaved client for exceeding them.
    /// </summary>
    public static bool AreLow(Limits limits) => limits.ClientBytes <= 1 << 20 || limits.NotificationsPerTransaction <= 1000
        || limits.NotificationBytesPerTransaction <= 1000 || limits.AclEntriesPerTransaction <= 1000;

    /// <inheritdoc/>
    public override void Started(ServerId member)
    {
        _mustStop[world.NodeOf(member)] = false;
        _lastSettledAt[world.NodeOf(member)] = null;
    }

    /// <inheritdoc/>
    public override void CutOver(LogIndex start, bool losesWrites) => _applied = start;

    /// <inheritdoc/>
    public override void Installed(ServerId member, LogIndex index, Zxid zxid, Digest digest) =>
        _installedAt[world.NodeOf(member)] = world.Now;

    /// <inheritdoc/>
    public override void SessionTimedOut(MemberComputer leader, SessionId session) => _closing.Add(session);

    /// <inheritdoc/>
    public override void Reads(MemberComputer member, in Input input)
    {
        if (input is { Kind: InputKind.Operator, Subject: (ulong)OperatorRequest.Stop })
            _mustStop[member.Node] = true;
        else if (input is { Kind: InputKind.Operator, Subject: (ulong)OperatorRequest.ExpireSession })
            _closing.Add(new(BinaryPrimitives.ReadInt64LittleEndian(input.Bytes)));
    }

    /// <inheritdoc/>
    public override void Applied(ServerId member, in AppliedEntry entry)
    {
        if (entry.Index <= _applied)
            return;
        _applied = entry.Index;
        _firstAppliedAt[entry.Index] = world.Now;
        if (entry is { Command.Kind: CommandKind.Attach, Answer: ErrorCode.Ok })
            _attachedAt[entry.Command.Session] = (_attachedAt.GetValueOrDefault(entry.Command.Session).Last, world.Now);
    }

    /// <summary>
    /// Records when the member was last settled (stably connected to a working leader). It samples once per heartbeat interval, because
    /// checking after every batch would slow down busy runs.
    /// </summary>
    public override void BatchEnded(MemberComputer member)
    {
        if (world.Now < _nextSampleAt[member.Node])
            return;
        _nextSampleAt[member.Node] = world.Now + member.Settings.HeartbeatInterval;
        if (IsSettled(member))
            _lastSettledAt[member.Node] = world.Now;
    }

    /// <inheritdoc/>
    public override void Closes(MemberComputer member, ClientLink link)
    {
        if (!link.IsOpenAtMember)
            return;
        var isSettled = IsSettled(member);
        var mustAwaitLeader = link.HasReply && WasJustSettled(member);
        if (!isSettled && !mustAwaitLeader)
            return;
        if (HasReason(member) || HasGivenReason(link) || HasSessionLeft(link) || IsAtLimit(member))
            return;
        var what = link.HasReply ? "closes the connection of" : "rejects";
        var state = isSettled
            ? $"has been settled since {world.Liveness.SettledSince(member)}"
            : $"was still settled at {_lastSettledAt[member.Node]}";
        Report($"Member {member.Id} {state}, but {what} {link.Client.Name}.");
    }

    private bool IsSettled(MemberComputer member) => world.Liveness.MustKeepConnections(member) && !IsCatchingUp(member);

    /// <summary>
    /// Returns whether the given member had a working leader so recently that it must still keep its client connections. A member that has
    /// released its state to load a snapshot is exempt.
    /// </summary>
    private bool WasJustSettled(MemberComputer member) =>
        _lastSettledAt[member.Node] is { } at && world.Liveness.MustAwaitLeader(member, at) && !member.Server!.HasReleasedState;

    /// <summary>
    /// Returns whether the given member has yet to apply an entry that was committed before its connection to the leader became stable.
    /// <see cref="Availability"/> limits the catch-up time.
    /// </summary>
    private bool IsCatchingUp(MemberComputer member) =>
        _firstAppliedAt.GetValueOrDefault(member.AppliedIndex.Next, TrueTime.Never) < world.Liveness.SettledSince(member);

    /// <summary>
    /// Returns whether a member has a reason to close all its connections. Other checkers verify that the reason is legitimate.
    /// </summary>
    private bool HasReason(MemberComputer member) =>
        _mustStop[member.Node] || _installedAt[member.Node] == world.Now || world.StoppedWrites.HaveStopped
        || member.Server!.State == ServerState.Failed || member.IsTakingOver;

    private bool HasGivenReason(ClientLink link)
    {
        var member = link.Member;
        if (link.AskedAt == TrueTime.Never)
            // a handshake timeout; halved to allow for clock drift
            return world.Now - link.AdmittedAt >= member.Settings.HandshakeTimeout / 2;
        if (link.Handshake is not { } handshake)
            return true;   // the client sent a four-letter command or an invalid handshake, after which the server closes
        var hasSeenMore = !link.HasReply && handshake.LastZxidSeen > member.BeforeBatch.Zxid;
        return hasSeenMore || link.MayFailLogin || link.HasSentLastRequest || link.IsReadOnly;
    }

    /// <summary>Returns whether the session of a connection was refused, has ended, or has been requested on another connection.</summary>
    private bool HasSessionLeft(ClientLink link)
    {
        if (!link.HasReply)
            return false;
        var session = link.GrantedSession;
        if (!world.HistoryCheckers.Expiry.IsOpen(session) || _closing.Contains(session))
            return true;
        // The session may also have moved to an older connection, because a handshake that the client abandoned can take effect after a
        // later one.
        var (previous, last) = _attachedAt.GetValueOrDefault(session);
        var otherAttachedAt = link.Handshake!.Session == SessionId.None ? last : previous;
        return otherAttachedAt >= link.AskedAt || world.Network.NewestRequestOfSession.GetValueOrDefault(session, link) != link;
    }

    private bool IsAtLimit(MemberComputer member) =>
        AreLow(member.Limits) || member.Limits.WatchesPerConnection < int.MaxValue
        || world.Network.Clients.Count(link => link.Member == member && link.IsOpenAtMember) >= member.Limits.Connections;
}
