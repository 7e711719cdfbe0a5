using Quorate.Kernel;
using Quorate.Kernel.StateMachine;
using Quorate.Simulation.Checking;
using Quorate.Simulation.Histories;
using Quorate.Simulation.Times;

namespace Quorate.Tests.Simulation.Checking;

/// <summary>
/// Builds client histories by hand for testing the checkers. By default, a reference model computes the correct result of each log entry,
/// and the test decides what clients receive. Each event advances the clock by one millisecond.
/// </summary>
internal sealed class HistoryBuilder
{
    public const int TimeoutMilliseconds = 4000;

    private readonly ZnodeModel _model = new();
    private ulong _index;
    private uint _term;

    public HistoryBuilder(bool readsAreLinearizable = false)
    {
        HistoryCheckers = new(new(() => Now, readsAreLinearizable, FastestClock)
        {
            LedTime = () => Now - TrueTime.Start - Unled,
            // Allow sessions to expire up to 2.5 s late. That is stricter than any simulated run, which allows at least 3 s, but covers the
            // 2 s by which the throttling tests delay an expiry.
            ExpiryLimit = static span => span + TimeSpan.FromSeconds(2.5),
            ThrottledSince = _ => ThrottledSince,
            TouchTime = TimeSpan.FromSeconds(1),
        });
        OpenTerm();
    }

    public HistoryCheckers HistoryCheckers { get; }

    public FastestClock FastestClock { get; } = new(bound: 0);

    /// <summary>When the servers stopped reading from all connections, or null if they are reading.</summary>
    public TrueTime? ThrottledSince { get; set; }

    /// <summary>The total time without a working leader.</summary>
    public TimeSpan Unled { get; set; }

    /// <summary>The auth identities to record in subsequently appended log entries.</summary>
    public IReadOnlyList<ProvenIdentity> Identities { get; set; } = [new("ip", "127.0.0.1")];

    public History History => HistoryCheckers.History;

    public TrueTime Now { get; private set; }

    /// <summary>The zxid of the last entry.</summary>
    public Zxid Head => _model.Zxid;

    /// <summary>Returns the violation reported by the checker of type <typeparamref name="T"/>, or null if there is none.</summary>
    public string? Finding<T>() where T : Checker => HistoryCheckers.All.OfType<T>().Single().Finding;

    /// <summary>The violation from the first checker that has reported one, or null.</summary>
    public string? AnyFinding => HistoryCheckers.All.FirstOrDefault(checker => checker.Finding is not null) is { } checker
        ? $"{checker.Name}: {checker.Finding}"
        : null;

    public TrueTime Pass(double milliseconds = 1) => Now += TimeSpan.FromMilliseconds(milliseconds);

    public string? Close()
    {
        foreach (var checker in HistoryCheckers.All)
            checker.RunEnding(Now);
        return AnyFinding;
    }

    public void OpenTerm()
    {
        _term++;
        Append(CommandKind.NoOp);
    }

    /// <summary>Creates a client with its own session.</summary>
    public HistoryClient AddClient(int number, int timeout = TimeoutMilliseconds)
    {
        var asked = Pass();
        var session = Append(CommandKind.CreateSession, timeout: timeout).Session;
        return new HistoryClient(this, number, session).Connect(asked, timeout: timeout);
    }

    public CommittedEntry Expire(HistoryClient player) => Append(CommandKind.ExpireSession, player.Session);

    /// <summary>
    /// Appends a committed log entry. Its result comes from the reference model, unless <paramref name="answered"/> overrides it.
    /// </summary>
    public CommittedEntry Append(CommandKind kind, SessionId session = default, uint attachment = 0, ulong sequence = 0,
        Request? request = null,
        ErrorCode? answered = null, int timeout = TimeoutMilliseconds)
    {
        Pass();
        _index++;
        var time = new WallTime(1_000_000 + Now.Ticks / TimeSpan.TicksPerMillisecond);
        CommittedEntry Entry(ErrorCode? answer, Zxid zxid) => new()
        {
            Index = new(_index),
            Term = new(_term),
            Time = time,
            Kind = kind,
            Session = kind == CommandKind.CreateSession ? new(zxid.Value) : session,
            Attachment = attachment,
            Sequence = sequence,
            Request = request,
            ProvenIdentities = Identities,
            Rules = ReplicatedSettings.ExtendedTypes,
            Timeout = TimeSpan.FromMilliseconds(timeout),
            Answer = answer,
            Zxid = zxid,
        };
        var isOwn = kind is CommandKind.CreateSession or CommandKind.Attach;
        var registrations = _model.Apply(Entry(isOwn ? ErrorCode.Ok : null, _model.Zxid));
        var entry = Entry(answered ?? (isOwn ? ErrorCode.Ok : registrations?.Error), _model.Zxid);
        HistoryCheckers.CommittedHistory.Append(entry);
        return entry;
    }

    /// <summary>Returns the correct reply to the given read request as of the zxid <paramref name="at"/>.</summary>
    public Answer ExpectedAnswer(Request request, Zxid at, SessionId session) =>
        request is Request.Read or Request.Sync
            ? _model.Read(request, at, session, AccessRules.NoIdentities, ServiceRules.Default)!
            : new(ErrorCode.Ok, at);
}

/// <summary>A scripted client. The test calls its methods to add requests, replies and watch events to the history.</summary>
internal sealed class HistoryClient(HistoryBuilder stage, int number, SessionId session)
{
    private ulong _written;

    public int Number => number;
    public SessionId Session => session;
    public int Connection { get; private set; }
    public ServerId Server { get; private set; } = new(1);
    public uint Attachment { get; set; } = 1;

    /// <summary>Opens a new connection to the given server, without recording a ConnectResponse for it.</summary>
    public void Dial(byte server) => (Connection, Server, _written) = (Connection + 1, new(server), 0);

    public HistoryClient Connect(TrueTime asked, byte server = 1, int timeout = HistoryBuilder.TimeoutMilliseconds)
    {
        Dial(server);
        ReceiveSessionChange(SessionChange.Connected, asked, timeout);
        return this;
    }

    /// <summary>
    /// Drops the connection, marks the <paramref name="lost"/> operations as unanswered, and reconnects the session to the given server.
    /// </summary>
    public HistoryClient Reconnect(byte server = 2, params Operation[] lost)
    {
        foreach (var operation in lost)
            stage.History.Lose(stage.Pass(), operation);
        ReceiveSessionChange(SessionChange.Disconnected, stage.Now, 0);
        var asked = stage.Pass();
        stage.Append(CommandKind.Attach, session);
        Attachment++;
        return Connect(asked, server);
    }

    /// <summary>Sends a request.</summary>
    public Operation Ask(Request request)
    {
        var operation = stage.History.Call(stage.Pass(), number, request);
        stage.History.Send(stage.Now, operation, session, Connection, Server);
        stage.HistoryCheckers.Expiry.Touched(session);
        return operation;
    }

    /// <summary>Commits the given write to the log, by default with the current connection's next sequence number.</summary>
    public CommittedEntry Apply(Operation operation, uint? attachment = null, ulong? sequence = null) => stage.Append(
        operation.Request.Op == OpCode.CloseSession ? CommandKind.CloseSession : CommandKind.Write, session, attachment ?? Attachment,
        sequence ?? ++_written, operation.Request);

    public void Return(Operation operation, Answer answer) => stage.History.Return(stage.Pass(), operation, answer);

    /// <summary>Sends a write, commits it and records its reply. <paramref name="bend"/> lets the test falsify the reply.</summary>
    public Answer Write(Request request, Func<Answer, Answer>? bend = null)
    {
        var operation = Ask(request);
        var answer = Apply(operation).Expected!;
        answer = bend?.Invoke(answer) ?? answer;
        Return(operation, answer);
        return answer;
    }

    /// <summary>
    /// Sends a read and records the reply as of the zxid <paramref name="at"/>, by default the latest. <paramref name="bend"/> lets the
    /// test falsify the reply.
    /// </summary>
    public Answer Read(Request request, Zxid? at = null, Func<Answer, Answer>? bend = null)
    {
        var operation = Ask(request);
        var answer = stage.ExpectedAnswer(request, at ?? stage.Head, session);
        answer = bend?.Invoke(answer) ?? answer;
        Return(operation, answer);
        return answer;
    }

    public void ReceiveEvent(WatchEvent what, string path, Zxid? zxid = null) =>
        stage.History.Observe(new ObservedEvent(number, session, Connection, what, path, zxid ?? stage.Head, stage.Pass()));

    private void ReceiveSessionChange(SessionChange what, TrueTime asked, int timeout) => stage.History.Observe(
        new ObservedSession(number, what, session, Connection, Server, TimeSpan.FromMilliseconds(timeout), asked, stage.Pass()));
}

/// <summary>Shorthand constructors for requests.</summary>
internal static class Requests
{
    public static Request Create(string path, string data = "", int flags = 0) =>
        new Request.Create(OpCode.Create2, path, System.Text.Encoding.ASCII.GetBytes(data), Acl.Open, flags);

    public static Request Set(string path, string data, int version = -1) =>
        new Request.SetData(path, System.Text.Encoding.ASCII.GetBytes(data), version);

    public static Request Delete(string path) => new Request.Delete(path);

    public static Request Get(string path, bool watch = false) => new Request.Read(OpCode.GetData, path, watch);

    public static Request Exists(string path, bool watch = false) => new Request.Read(OpCode.Exists, path, watch);

    public static Request Children(string path, bool watch = false) => new Request.Read(OpCode.GetChildren2, path, watch);

    public static Request Sync() => new Request.Sync("/");

    public static Request Replay(
        Zxid seen, string[]? data = null, string[]? exist = null, string[]? child = null, string[]? persistent = null) =>
        new Request.SetWatches(OpCode.SetWatches2, seen, data ?? [], exist ?? [], child ?? [], persistent ?? [], []);
}
