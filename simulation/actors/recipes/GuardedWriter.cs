namespace Quorate.Simulation.Actors;

/// <summary>
/// Makes writes for a lock holder, each in a transaction that starts with a guard: a check that the holder's znode still exists. Some
/// writes are sent long after the holder decided to make them. Unanswered writes are retried, in the next session if necessary.
/// </summary>
/// <remarks>
/// Once a write is scheduled, neither the lease nor the session is checked again, so the guard alone must stop late writes.
/// </remarks>
/// <param name="path">The znode to write, a sibling of the lock's znode.</param>
/// <param name="thinkTime">The approximate delay before a write is sent again.</param>
/// <param name="ports">The program's access to the simulated clock and random numbers.</param>
/// <param name="ask">Sends a request with the given ticket in the current session.</param>
internal sealed class GuardedWriter(string path, TimeSpan thinkTime, IActorPorts ports, Action<ulong, OpCode, byte[]> ask)
{
    private readonly Arena _record = new();
    private readonly Dictionary<ulong, byte[]> _outstanding = [];
    private readonly List<(Instant At, byte[] Transaction)> _scheduled = [];
    private Guard? _guard;
    private byte[] _data = [];
    // Request ids (tickets) start at 2^63, so that they cannot collide with those of the contender, which shares the session.
    private ulong _lastTicket = 1UL << 63;
    private bool _isFinishing;

    /// <summary>When the next write is due.</summary>
    public Instant NextDeadline => _scheduled.Count == 0 ? Instant.Never : _scheduled.Min(static decided => decided.At);

    private Instant Now => ports.Now.Instant;

    /// <summary>
    /// Remembers the guard and the data for writes under a newly acquired lock, and creates the target znode in case it does not exist yet.
    /// </summary>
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

    /// <summary>
    /// Handles a completed request, and schedules a retry if it got no answer or its session expired. Returns false if it was not one of
    /// this writer's transactions.
    /// </summary>
    public bool TryComplete(ClientNotification notification)
    {
        if (!_outstanding.Remove(notification.Ticket, out var transaction))
            return false;
        if (!_isFinishing && (notification.Outcome != Fate.Answered || notification.Error == ErrorCode.SessionExpired))
            _scheduled.Add((Now + ports.Random.Between(TimeSpan.FromMilliseconds(1), 2 * thinkTime), transaction));
        return true;
    }

    /// <summary>Discards the scheduled writes and stops retrying. Called when fault injection ends.</summary>
    public void Finish()
    {
        _isFinishing = true;
        _scheduled.Clear();
    }
}
