namespace Quorate.Simulation.Actors;

/// <summary>
/// Writes to a sibling of the lock's znode on behalf of the holder, in transactions guarded by the lock. Some writes are sent long after
/// the holder decided to make them. Unanswered writes are retried, in the next session if necessary.
/// </summary>
/// <remarks>After the decision, neither the fence nor the session is checked again. The guard alone must stop late writes.</remarks>
/// <param name="path">The path of the znode.</param>
/// <param name="thinkTime">The approximate delay before a write is sent again.</param>
/// <param name="ports">The ports of the program.</param>
/// <param name="ask">Sends a request with the given ticket in the current session.</param>
internal sealed class GuardedWriter(string path, TimeSpan thinkTime, IActorPorts ports, Action<ulong, OpCode, byte[]> ask)
{
    private readonly Arena _record = new();
    private readonly Dictionary<ulong, byte[]> _outstanding = [];
    private readonly List<(Instant At, byte[] Transaction)> _scheduled = [];
    private Guard? _guard;
    private byte[] _data = [];
    private ulong _lastTicket = 1UL << 63;   // avoids collisions with the contender's tickets
    private bool _isFinishing;

    /// <summary>When the next write is due.</summary>
    public Instant NextDeadline => _scheduled.Count == 0 ? Instant.Never : _scheduled.Min(static decided => decided.At);

    private Instant Now => ports.Now.Instant;

    /// <summary>Prepares writes for a newly acquired lock. It creates the znode, which may already exist.</summary>
    public void Acquired(Guard guard, GuardedWrite write)
    {
        (_guard, _data) = (guard, write.Data);
        ask(++_lastTicket, OpCode.Create, RequestWriter.RecordOf(new Histories.Request.Create(OpCode.Create, path, [], Acl.Open)));
    }

    /// <summary>Schedules a write that is guarded by the current lock.</summary>
    public void Write(TimeSpan after)
    {
        _record.Clear();
        var writer = new JuteWriter(_record);
        _guard!.Begin(writer);
        RequestRecord.Operation(writer, OpCode.SetData);
        RequestRecord.SetData(writer, Encoding.UTF8.GetBytes(path), _data, version: -1);
        MultiHeader.WriteEnd(writer);
        _scheduled.Add((Now + after, _record.Written.ToArray()));
        Tick();
    }

    /// <summary>Sends the writes that are due.</summary>
    public void Tick()
    {
        for (var i = 0; i < _scheduled.Count; i++)
        {
            var (at, transaction) = _scheduled[i];
            if (at > Now)
                continue;
            _scheduled.RemoveAt(i--);
            _outstanding.Add(++_lastTicket, transaction);
            ask(_lastTicket, OpCode.Multi, transaction);
        }
    }

    /// <summary>Handles the completion of a request. Returns false if the request was not sent from here.</summary>
    public bool TryComplete(ClientNotification notification)
    {
        if (!_outstanding.Remove(notification.Ticket, out var transaction))
            return false;
        if (!_isFinishing && (notification.Outcome != Fate.Answered || notification.Error == ErrorCode.SessionExpired))
            _scheduled.Add((Now + ports.Random.Between(TimeSpan.FromMilliseconds(1), 2 * thinkTime), transaction));
        return true;
    }

    /// <summary>Discards scheduled writes at the end of the storm.</summary>
    public void Finish()
    {
        _isFinishing = true;
        _scheduled.Clear();
    }
}
