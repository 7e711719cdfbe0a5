namespace Quorate.Simulation;

/// <summary>
/// A ZooKeeper transaction in two forms: as an entry for the reference model, and serialized as in ZooKeeper's transaction log.
/// </summary>
internal sealed record ZooKeeperTransaction(CommittedEntry Entry, byte[] Bytes)
{
    public Zxid Zxid => Entry.Zxid;
}

/// <summary>
/// Generates the random transaction history of a simulated ZooKeeper. The reference model executes the transactions, not the kernel, so
/// that a kernel bug cannot affect the test data.
/// </summary>
internal sealed class ZooKeeperHistory
{
    /// <summary>How many transactions at the end of the history may be missing on a majority of ZooKeeper's servers.</summary>
    public const int Unacknowledged = 2;

    /// <summary>The root of the subtree that the generated transactions modify. Most client workloads use the same subtree.</summary>
    private const string Root = "/i0";

    private const long FirstTime = 1_600_000_000_000;

    private static readonly string[] Paths = [$"{Root}/a", $"{Root}/b", $"{Root}/c", $"{Root}/a/a", $"{Root}/a/b", $"{Root}/b/a"];

    private readonly List<ZooKeeperTransaction> _transactions = [];
    private RandomStream _chance;

    public ZooKeeperHistory(ZooKeeperPlan plan, RandomStream chance)
    {
        _chance = chance;
        BeginEpoch(Model, new((uint)plan.Epoch));
        UnknownSession = OpenSession(isLogged: false);
        Write(OpenSession(isLogged: true), new Request.Create(OpCode.Create, Root, [], Acl.Open));
        var steps = new List<Action>();
        InsertAnywhere(steps, plan.Transactions - _transactions.Count - plan.Elections - plan.Orphans - Unacknowledged, Work);
        InsertAnywhere(steps, plan.Elections, Elect);
        InsertAnywhere(steps, plan.Orphans, LeaveOrphan);
        steps.AddRange(Enumerable.Repeat(Work, Unacknowledged));
        steps.ForEach(static step => step());
    }

    public IReadOnlyList<ZooKeeperTransaction> Transactions => _transactions;

    /// <summary>The reference model, which holds ZooKeeper's tree and sessions as of every zxid in the history.</summary>
    public ZnodeModel Model { get; } = new();

    /// <summary>
    /// The session that owns the orphaned ephemeral znodes. It exists only in the model: no ZooKeeper log or snapshot records its creation.
    /// </summary>
    public SessionId UnknownSession { get; }

    /// <summary>The timeout of all generated sessions. No client ever reconnects to them, so they expire after the takeover.</summary>
    public static TimeSpan SessionTimeout => TimeSpan.FromSeconds(3);

    /// <summary>Advances the given model's zxid to the start of the given epoch.</summary>
    public static void BeginEpoch(ZnodeModel model, Term epoch) =>
        model.Apply(new() { Index = default, Term = epoch, Kind = CommandKind.NoOp, Zxid = new(epoch, 0) });

    public List<SessionId> SessionsAt(Zxid zxid) =>
    [
        .. _transactions.Where(static it => it.Entry.Kind == CommandKind.CreateSession).Select(static it => it.Entry.Session)
            .Where(session => session != UnknownSession && Model.FindSession(session, zxid) is not null),
    ];

    private Zxid NextZxid => new(Model.Zxid.Value + 1);

    private void InsertAnywhere(List<Action> steps, int count, Action step)
    {
        for (var i = 0; i < count; i++)
            steps.Insert(_chance.Below(steps.Count + 1), step);
    }

    private void Elect()
    {
        BeginEpoch(Model, new(Model.Zxid.Epoch.Value + 1 + (uint)_chance.Below(2)));
        Work();
    }

    private void LeaveOrphan() =>
        Write(UnknownSession, new Request.Create(OpCode.Create, $"{Root}/orphan-{_transactions.Count}", [], Acl.Open, Flags: 1));

    private void Work()
    {
        var sessions = Model.OpenSessions;
        sessions.Remove(UnknownSession);
        var choice = _chance.Below(16);
        if (sessions.Count == 0 || choice == 0)
            OpenSession(isLogged: true);
        else if (choice == 1)
            CloseSession(sessions[_chance.Below(sessions.Count)]);
        else
            Write(sessions[_chance.Below(sessions.Count)], DrawRequest());
    }

    private Request DrawRequest()
    {
        var (path, data) = (Paths[_chance.Below(Paths.Length)], Encoding.ASCII.GetBytes($"{_chance.Next():x}"));
        return _chance.Below(8) switch
        {
            < 3 => new Request.Create(OpCode.Create, path, data, Acl.Open),
            3 => new Request.Create(OpCode.Create, path, data, Acl.Open, Flags: 1),
            < 6 => new Request.SetData(path, data),
            _ => new Request.Delete(path),
        };
    }

    private SessionId OpenSession(bool isLogged)
    {
        var entry = NewEntry(CommandKind.CreateSession, new(NextZxid.Value));
        Model.Apply(entry);
        if (isLogged)
            Log(entry, OpCode.CreateSession, static record => record.Int((int)SessionTimeout.TotalMilliseconds));
        else
            Log(entry, OpCode.Error, static record => record.Int((int)ErrorCode.SessionExpired));
        return entry.Session;
    }

    private void CloseSession(SessionId session)
    {
        var entry = NewEntry(CommandKind.ExpireSession, session);
        string[] ephemerals = [.. Model.FindSession(session, Model.Zxid)!.Ephemerals];
        Model.Apply(entry);
        Log(entry, OpCode.CloseSession, record => WriteEphemerals(record, ephemerals));
    }

    /// <summary>
    /// Writes the ephemeral paths that ZooKeeper 3.6 and later include in a closeSession transaction. Without them, a concurrent fuzzy
    /// snapshot can leave a parent with a permanently wrong pzxid, even in ZooKeeper (ZOOKEEPER-3145).
    /// </summary>
    private static void WriteEphemerals(JuteWriter record, string[] paths)
    {
        if (paths.Length == 0)
            return;   // use the pre-3.6 format, which has no list
        record.Int(paths.Length);
        foreach (var path in paths)
            record.Buffer(Encoding.UTF8.GetBytes(path));
    }

    private void Write(SessionId session, Request request)
    {
        var entry = NewEntry(CommandKind.Write, session, request);
        var error = Model.Apply(entry)!.Error;
        if (error == ErrorCode.Ok)
            Log(entry, request.Op, record => WriteRecord(record, request));
        else
            Log(entry, OpCode.Error, record => record.Int((int)error));
    }

    /// <summary>
    /// Serializes the transaction body of a successful request. As in ZooKeeper, it holds the resulting versions, not the expected ones.
    /// </summary>
    private void WriteRecord(JuteWriter record, Request request)
    {
        record.Buffer(Encoding.UTF8.GetBytes(request.Path));
        switch (request)
        {
            case Request.Create create:
                record.Buffer(create.Data);
                record.Int(1);
                record.Int((int)Permissions.All);
                record.Buffer("world"u8);
                record.Buffer("anyone"u8);
                record.Bool(create.Flags == 1);
                record.Int(Model.Find(PathRules.Parent(create.Path), Model.Zxid)!.Creates);
                break;
            case Request.SetData set:
                record.Buffer(set.Data);
                record.Int(Model.Find(set.Path, Model.Zxid)!.Version);
                break;
        }
    }

    private CommittedEntry NewEntry(CommandKind kind, SessionId session, Request? request = null) => new()
    {
        Index = Chain.PositionOf(NextZxid).Index,
        Term = NextZxid.Epoch,
        Time = new(FirstTime + _transactions.Count),
        Kind = kind,
        Session = session,
        Attachment = 1,
        Sequence = Model.FindSession(session, Model.Zxid)?.NextSequence ?? 0,
        Request = request,
        Timeout = SessionTimeout,
        Answer = ErrorCode.Ok,
        Zxid = NextZxid,
    };

    private void Log(CommittedEntry entry, OpCode type, Action<JuteWriter> writeRecord)
    {
        var writer = new JuteWriter(new Arena());
        writer.Long(entry.Session.Value);
        writer.Int((int)entry.Sequence);
        writer.Long(entry.Zxid.Value);
        writer.Long(entry.Time.Milliseconds);
        writer.Int((int)type);
        writeRecord(writer);
        _transactions.Add(new(entry, writer.Arena.Written.ToArray()));
    }
}
