namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks that a member sends a watch event as soon as it applies the change. The only exception is a NodeChildrenChanged event for a znode
/// with a large child list that also changed in the previous second, which may be delayed by up to a second. Even that event must not be
/// delayed for the first lock contender: the session that owns the oldest ephemeral sequential child.
/// </summary>
internal sealed class EventDelay(World world) : MemberChecker
{
    private static readonly TimeSpan DelayMax = TimeSpan.FromSeconds(1);

    private readonly Dictionary<ServerId, Dictionary<Zxid, Instant>> _applied = [];
    private readonly Dictionary<ServerId, (Instant At, Zxid Zxid, Zxid Before)> _newest = [];

    /// <inheritdoc/>
    public override void Started(ServerId member) => _applied[member] = [];

    /// <inheritdoc/>
    public override void Applied(ServerId member, in AppliedEntry entry)
    {
        _applied[member].TryAdd(entry.Zxid, ClockOf(member));
        _newest[member] = (ClockOf(member), entry.Zxid, AppliedBeforeNow(member));
    }

    /// <summary>Checks that no watch event in the given outgoing frames was delayed without a valid reason.</summary>
    public override void Replies(MemberComputer member, ClientLink? link, ReadOnlySpan<byte> frames)
    {
        for (var all = new JuteReader(frames); !all.Rest.IsEmpty && !all.Failed;)
        {
            var frame = new JuteReader(all.Buffer(out _));
            if (frame.Int() != Notification.Xid)
                continue;
            var (zxid, _) = (new Zxid(frame.Long()), frame.Int());
            var sent = NotificationView.Read(ref frame);
            if (_applied[member.Id].TryGetValue(zxid, out var at) && at < ClockOf(member.Id)
                && RequestReader.Text(sent.Path) is var path and not PathRules.Config
                && FaultOf(member, link?.Session, sent.Event, path, zxid, at) is { } fault)
                Report($"Member {member.Id} delayed {sent.Event} {path} at {zxid} for {ClockOf(member.Id) - at}, {fault}.");
        }
    }

    private string? FaultOf(MemberComputer member, SessionId? session, WatchEvent what, string path, Zxid zxid, Instant at)
    {
        var model = world.HistoryCheckers.CommittedHistory.Model;
        var listBytes = model.Find(path, zxid)?.Children.Sum(static name => sizeof(int) + Encoding.UTF8.GetByteCount(name));
        if (what != WatchEvent.NodeChildrenChanged || sizeof(int) + listBytes < member.Limits.PacedListBytes)
            return "but it is no child event of a large directory";
        if (model.Find(path, new(zxid.Value - 1)) is { } before && _applied[member.Id].TryGetValue(before.Pzxid, out var changed)
            && at - changed > DelayMax)
            return "but the directory had been quiet";
        if (session is not null && FirstContenderIn(path, AppliedBeforeNow(member.Id)) == session)
            return "but its session owned the first ephemeral sequential child";
        // A paused member sends late through no fault of its own, so check the timer deadline that it requested, not the send time.
        return member.BeforeBatch.Deadline - at > DelayMax ? "and did not ask to be called within a second" : null;
    }

    private SessionId? FirstContenderIn(string path, Zxid at)
    {
        var model = world.HistoryCheckers.CommittedHistory.Model;
        var owners = from name in model.Find(path, at)?.Children ?? []
                     where name.Length >= 10 && name[^10..].All(char.IsAsciiDigit)
                     let child = model.Find($"{path.TrimEnd('/')}/{name}", at)!
                     where child.Owner != SessionId.None
                     orderby child.Czxid.Value
                     select (SessionId?)child.Owner;
        return owners.FirstOrDefault();
    }

    /// <summary>Returns the last zxid that a member applied before the current instant.</summary>
    private Zxid AppliedBeforeNow(ServerId member)
    {
        var (at, zxid, before) = _newest.GetValueOrDefault(member);
        return at == ClockOf(member) ? before : zxid;
    }

    private Instant ClockOf(ServerId member) => world.Members[world.NodeOf(member)].Clock.Read(world.Now).Instant;
}
