namespace Quorate.Kernel.StateMachine;

/// <summary>
/// The replicated state of a session. The time at which its client was last heard from is not replicated, because only the leader decides
/// whether a session has expired.
/// </summary>
internal struct Session
{
    public SessionId Id;
    public int TimeoutMilliseconds;
    /// <summary>
    /// The longest session timeout that the client may still be relying on, in milliseconds. If a reconnect negotiates a shorter timeout,
    /// the client may miss the reply. So the old value is kept here until a write on the new connection proves that the client knows the
    /// new timeout (docs/design/sessions.md#shorter-timeouts).
    /// </summary>
    public int OwnerTimeoutMilliseconds;
    /// <summary>
    /// How long the client has been silent according to the log, in milliseconds; 0 if no silence is recorded. A new leader subtracts this
    /// from the time until the session expires (docs/design.md#silence-in-the-log).
    /// </summary>
    public int SilentMilliseconds;
    /// <summary>
    /// The number of times that the session has been attached to a connection. Each write carries this number, so that writes from a
    /// previous connection can be rejected.
    /// </summary>
    public uint Attachment;
    /// <summary>
    /// How many times leaders have postponed the session's expiry since its client was last heard from
    /// (docs/design/sessions.md#postponed-expiry).
    /// </summary>
    public byte Postponements;
    /// <summary>The sequence number expected of the session's next write. It restarts at 1 on each new connection.</summary>
    public ulong NextSequence;
    /// <summary>The 16-byte password that a client must present to reconnect to the session.</summary>
    public UInt128 Password;

    /// <summary>Whether the password is the one that ZooKeeper derives from the session id, which anybody can compute.</summary>
    public readonly bool HasZooKeeperPassword => Password == ZooKeeperPassword.Of(Id);

    /// <summary>Creates a session that is attached to its first connection and has made no writes.</summary>
    public static Session New(SessionId id, int timeoutMilliseconds, UInt128 password) => new()
    {
        Id = id,
        TimeoutMilliseconds = timeoutMilliseconds,
        OwnerTimeoutMilliseconds = timeoutMilliseconds,
        Attachment = 1,
        NextSequence = 1,
        Password = password,
    };
}

/// <summary>
/// Summarizes the sessions that were closed when a state was copied into a new cluster: how many there were, how many ephemerals they
/// owned, and their longest timeout.
/// </summary>
internal readonly record struct EndedSessions(int Count, int Ephemerals, int LongestTimeoutMilliseconds);

/// <summary>
/// The replicated session table. Rows are in a dense array with a hash index by id. The order of rows depends only on the log. A row number
/// is stable while its session exists, so that other tables (deadlines, connections) can be arrays.
/// </summary>
internal sealed partial class Sessions
{
    public const int None = -1;

    private Session[] _rows = [];
    private int[] _index = [];      // open addressing with linear probing: row + 1; 0 if empty
    private int[] _free = [];
    private int _freeCount, _used;

    public int Count => _used - _freeCount;

    /// <summary>
    /// The number of open sessions whose password is derived from the session id, as in ZooKeeper, and can therefore be guessed.
    /// </summary>
    public int Guessable { get; private set; }

    /// <summary>The highest row ever used, plus 1.</summary>
    public int Rows => _used;

    public Digest Digest { get; private set; }

    /// <summary>The number of row accesses, for <see cref="Server.Work"/>.</summary>
    public long Visits { get; private set; }

    /// <summary>The session in the given row. For an unused row, its id is <c>SessionId.None</c>.</summary>
    public ref readonly Session this[int row]
    {
        get
        {
            Visits++;
            return ref _rows[row];
        }
    }

    /// <summary>Finds the row of a session, or <see cref="None"/>.</summary>
    public int Find(SessionId id)
    {
        if (_index.Length == 0 || id == SessionId.None)
            return None;
        for (var probe = Home(id); ; probe = (probe + 1) & (_index.Length - 1))
        {
            if (_index[probe] == 0)
                return None;
            if (_rows[_index[probe] - 1].Id == id)
                return _index[probe] - 1;
        }
    }

    /// <summary>Adds a session, whose id must not be in use, and returns its row.</summary>
    public int Open(in Session session)
    {
        Invariant.Holds(session.Id != SessionId.None && Find(session.Id) == None);
        if (2 * (Count + 1) > _index.Length)
            Reindex(Math.Max(16, _index.Length * 2));
        var row = _freeCount > 0 ? _free[--_freeCount] : Append();
        Invariant.Holds(_rows[row].Id == SessionId.None);
        _rows[row] = session;
        AddToIndex(row);
        Guessable += session.HasZooKeeperPassword ? 1 : 0;
        Digest += Contribution(session);
        return row;
    }

    public void Update(int row, in Session session)
    {
        Invariant.Holds(_rows[row].Id == session.Id);
        Digest = Digest - Contribution(_rows[row]) + Contribution(session);
        _rows[row] = session;
    }

    /// <summary>
    /// Advances a session's sequence number after a write. The write also proves that the client knows the timeout negotiated on its
    /// current connection, so any longer previous timeout is dropped.
    /// </summary>
    public void Advance(int row)
    {
        ref var session = ref _rows[row];
        Invariant.Holds(session.Id != SessionId.None);
        Digest -= Contribution(session);
        session.NextSequence++;
        session.OwnerTimeoutMilliseconds = session.TimeoutMilliseconds;
        Digest += Contribution(session);
    }

    public void Silence(int row, int milliseconds, byte postponements = 0)
    {
        ref var session = ref _rows[row];
        Invariant.Holds(session.Id != SessionId.None);
        Digest -= Contribution(session);
        session.SilentMilliseconds = milliseconds;
        session.Postponements = postponements;
        Digest += Contribution(session);
    }

    /// <summary>
    /// Resets the time for which a session is recorded as silent. Called when a log entry shows that its client was active.
    /// </summary>
    public void EndSilence(int row)
    {
        if (_rows[row].SilentMilliseconds > 0)
            Silence(row, 0);
    }

    public void Close(int row)
    {
        Invariant.Holds(_rows[row].Id != SessionId.None);
        Digest -= Contribution(_rows[row]);
        Guessable -= _rows[row].HasZooKeeperPassword ? 1 : 0;
        RemoveFromIndex(_rows[row].Id);
        _rows[row] = default;
        if (_freeCount == _free.Length)
            Array.Resize(ref _free, Math.Max(16, _free.Length * 2));
        _free[_freeCount++] = row;
    }

    private static Digest Contribution(in Session session)
    {
        Span<byte> bytes = stackalloc byte[48];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, session.Id.Value);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[8..], session.TimeoutMilliseconds);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[12..], session.Attachment);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[16..], session.NextSequence);
        BinaryPrimitives.WriteUInt128LittleEndian(bytes[24..], session.Password);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[40..], session.OwnerTimeoutMilliseconds);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[44..], session.SilentMilliseconds);
        return Digest.Of(bytes, 0x5E5510u + session.Postponements);
    }

    private int Append()
    {
        if (_used == _rows.Length)
            Array.Resize(ref _rows, Math.Max(16, _rows.Length * 2));
        return _used++;
    }

    private int Home(SessionId id) => (int)Hash64.Bits((ulong)id.Value) & (_index.Length - 1);

    private void AddToIndex(int row)
    {
        Invariant.Holds(2 * Count <= _index.Length && int.IsPow2(_index.Length));
        var probe = Home(_rows[row].Id);
        while (_index[probe] != 0)
            probe = (probe + 1) & (_index.Length - 1);
        _index[probe] = row + 1;
    }

    private void RemoveFromIndex(SessionId id)
    {
        var hole = Home(id);
        while (_rows[_index[hole] - 1].Id != id)
            hole = (hole + 1) & (_index.Length - 1);
        // Backward-shift deletion: lookups stop at an empty slot, so fill the hole with each following entry whose probe sequence passes
        // through it.
        for (var probe = (hole + 1) & (_index.Length - 1); _index[probe] != 0; probe = (probe + 1) & (_index.Length - 1))
        {
            var home = Home(_rows[_index[probe] - 1].Id);
            var distanceFromHome = (probe - home) & (_index.Length - 1);
            var distanceFromHole = (probe - hole) & (_index.Length - 1);
            if (distanceFromHome < distanceFromHole)
                continue;
            _index[hole] = _index[probe];
            hole = probe;
        }
        _index[hole] = 0;
    }

    private void Reindex(int size)
    {
        _index = new int[size];
        for (var row = 0; row < _used; row++)
            if (_rows[row].Id != SessionId.None)
                AddToIndex(row);
    }
}
