namespace Quorate.Simulation.Checking;

/// <summary>
/// The checker of held events. A member sends an event when it applies the change. It may hold only a child event of a large directory
/// that has changed in the second before, and for at most a second.
/// </summary>
internal sealed class EventDelay(World world) : Checker
{
    private static readonly TimeSpan HoldMax = TimeSpan.FromSeconds(1);

    private readonly Dictionary<ServerId, Dictionary<Zxid, Instant>> _applied = [];

    /// <inheritdoc/>
    public override void Started(ServerId member) => _applied[member] = [];

    /// <inheritdoc/>
    public override void Applied(ServerId member, in AppliedEntry entry) => _applied[member].TryAdd(entry.Zxid, ClockOf(member));

    /// <summary>Checks the events among the frames that a member sends to a client.</summary>
    public void Sends(MemberComputer member, ReadOnlySpan<byte> frames)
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
                && FaultOf(member, sent.Event, path, zxid, at) is { } fault)
                Report($"Member {member.Id} held {sent.Event} {path} at {zxid} for {ClockOf(member.Id) - at}, {fault}.");
        }
    }

    private string? FaultOf(MemberComputer member, WatchEvent what, string path, Zxid zxid, Instant at)
    {
        var model = world.HistoryCheckers.CommittedHistory.Model;
        var listBytes = model.Find(path, zxid)?.Children.Sum(static name => sizeof(int) + Encoding.UTF8.GetByteCount(name));
        if (what != WatchEvent.NodeChildrenChanged || sizeof(int) + listBytes < member.Limits.PacedListBytes)
            return "but it is no child event of a large directory";
        if (model.Find(path, new(zxid.Value - 1)) is { } before && _applied[member.Id].TryGetValue(before.Pzxid, out var changed)
            && at - changed > HoldMax)
            return "but the directory had been quiet";
        // A paused member is late without a fault of its own. So it is the deadline that counts.
        return member.BeforeBatch.Deadline - at > HoldMax ? "and did not ask to be called within a second" : null;
    }

    private Instant ClockOf(ServerId member) => world.Members[world.NodeOf(member)].Clock.Read(world.Now).Instant;
}
