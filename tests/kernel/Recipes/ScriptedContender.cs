using System.Text;
using System.Text.RegularExpressions;
using Quorate.Kernel;
using Quorate.Kernel.Clients;
using Quorate.Kernel.Recipes;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Recipes;

/// <summary>
/// A test harness for one lock contender. The test plays the server, and chooses every reply and its timing. In znode names, ~ stands for
/// the contender's unique name prefix, and ^ for that of its twin.
/// </summary>
internal sealed partial class ScriptedContender
{
    public const string Queue = "/q";

    private readonly RecipeEffects _effects = new();
    private readonly List<(ulong Ticket, OpCode Op)> _asked = [];
    private readonly List<string> _output = [];
    private readonly ContenderTable<Contender>? _table;
    private readonly string _path;
    private string _prefix = "", _twinPrefix = "^";

    public ScriptedContender(
        LockMode? mode = null, Instant? waitUntil = null, string path = Queue, Instant? tryUntil = null,
        ContenderTable<Contender>? table = null)
    {
        _table = table;
        _path = path;
        Contender = new(new()
        {
            Path = Bytes(path),
            LockMode = mode ?? LockMode.Lock(),
            Data = "me"u8.ToArray(),
            WaitUntil = waitUntil ?? Instant.Never,
            TryUntil = tryUntil ?? Instant.Origin,
        }, seed: 1);
        table?.Add(Contender, Contender);
        Tick();
    }

    public Contender Contender { get; }

    public Instant Now { get; private set; } = At(100);

    public Instant FenceAt { get; set; } = At(110);

    public SessionId Session { get; } = new(0x51);

    public SessionState State { get; private set; } = SessionState.Connected;

    public bool MayAct => Contender.MayAct(Now, FenceAt);

    public static Instant At(double seconds) => new((long)(seconds * TimeSpan.TicksPerSecond));

    public static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    /// <summary>Returns, as one line of text, the requests and state changes that the contender has emitted since the last call.</summary>
    public string TakeOutput()
    {
        var said = string.Join("; ", _output);
        _output.Clear();
        return said;
    }

    public ScriptedContender Tick() => Step(Input(RecipeInputKind.Tick));

    public ScriptedContender Advance(double seconds)
    {
        Now += TimeSpan.FromSeconds(seconds);
        return Tick();
    }

    public ScriptedContender Leave() => Step(Input(RecipeInputKind.Release));

    public ScriptedContender Become(SessionState state)
    {
        State = state;
        return Step(Input(RecipeInputKind.State));
    }

    public ScriptedContender Event(string name, WatchEvent what = WatchEvent.NodeDeleted) => Step(Input(RecipeInputKind.Event) with
    {
        Event = what,
        Bytes = Bytes($"{_path}/{FullName(name)}"),
    });

    /// <summary>Answers the oldest pending request that has the given operation code.</summary>
    public ScriptedContender Answer(OpCode op, ErrorCode error = ErrorCode.Ok, Action<JuteWriter>? body = null) =>
        Done(op, RequestOutcome.Answered, error, body);

    public ScriptedContender Done(OpCode op, RequestOutcome outcome, ErrorCode error, Action<JuteWriter>? body = null)
    {
        var at = _asked.FindIndex(asked => asked.Op == op);
        Assert.True(at >= 0, $"{op} was not asked for.");
        var ticket = _asked[at].Ticket;
        _asked.RemoveAt(at);
        var arena = new Arena();
        body?.Invoke(new(arena));
        return Step(Input(RecipeInputKind.Done) with { Ticket = ticket, Outcome = outcome, Error = error, Bytes = arena.Written });
    }

    public ScriptedContender Created(string name) =>
        Answer(OpCode.Create, ErrorCode.Ok, writer => writer.Buffer(Bytes($"{_path}/{FullName(name)}")));

    /// <summary>Answers a multi of creates or deletes with success. The names are those of the created znodes.</summary>
    public ScriptedContender Committed(OpCode op, params string[] names) => Answer(OpCode.Multi, ErrorCode.Ok, writer =>
    {
        foreach (var name in names)
        {
            MultiHeader.Write(writer, op, ErrorCode.Ok);
            if (op == OpCode.Create)
                writer.Buffer(Bytes($"{_path}/{FullName(name)}"));
        }
        MultiHeader.WriteEnd(writer);
    });

    public ScriptedContender RolledBack(params ErrorCode[] errors) => Answer(OpCode.Multi, ErrorCode.Ok, writer =>
    {
        foreach (var error in errors)
            MultiHeader.WriteError(writer, error);
        MultiHeader.WriteEnd(writer);
    });

    public ScriptedContender Read(long czxid, long? owner = null) => Answer(OpCode.GetData, ErrorCode.Ok, writer =>
    {
        writer.Buffer("me"u8);
        new Stat
        {
            Czxid = new(czxid),
            Mzxid = new(czxid),
            Ctime = 0,
            Mtime = 0,
            Version = 0,
            Cversion = 0,
            Aversion = 0,
            EphemeralOwner = new(owner ?? Session.Value),
            DataLength = 2,
            NumChildren = 0,
            Pzxid = new(czxid),
        }.Write(writer);
    });

    public ScriptedContender Listed(params string[] names) => Answer(OpCode.GetChildren, ErrorCode.Ok, writer =>
    {
        writer.Int(names.Length);
        foreach (var name in names)
            writer.Buffer(Bytes(FullName(name)));
    });

    /// <summary>Simulates a lost connection, which fails every pending request with ConnectionLoss.</summary>
    public ScriptedContender Break()
    {
        Become(SessionState.Suspended);
        foreach (var (_, op) in _asked.ToArray())
            Done(op, MayTakeEffect(op) ? RequestOutcome.Unknown : RequestOutcome.NotExecuted, ErrorCode.ConnectionLoss);
        return this;
    }

    /// <summary>Creates a contender that holds the lock, with the fencing token 0x77.</summary>
    public static ScriptedContender Leading()
    {
        var scripted = new ScriptedContender();
        scripted.Created("~lock-0000000003").Read(0x77).Listed("~lock-0000000003");
        Assert.EndsWith("Won 0x77", scripted.TakeOutput());
        return scripted;
    }

    /// <summary>Creates a contender that is waiting for the lock behind another session's znode, other-lock-0000000002.</summary>
    public static ScriptedContender Waiting(Instant? waitUntil = null)
    {
        var scripted = new ScriptedContender(waitUntil: waitUntil);
        scripted.Created("~lock-0000000003").Read(0x77).Listed("other-lock-0000000002", "~lock-0000000003").Read(0x66, owner: 5);
        scripted.TakeOutput();
        return scripted;
    }

    private static bool MayTakeEffect(OpCode op) => op is OpCode.Create or OpCode.Delete or OpCode.Multi;

    private string FullName(string name) =>
        name.Replace("~", _prefix, StringComparison.Ordinal).Replace("^", _twinPrefix, StringComparison.Ordinal);

    private RecipeInput Input(RecipeInputKind kind) =>
        new() { Now = Now, FenceAt = FenceAt, Session = Session, State = State, Kind = kind };

    private ScriptedContender Step(in RecipeInput input)
    {
        Contender.Step(input, _effects);
        Contender.CheckInvariants();
        for (var i = 0; i < _effects.Count; i++)
            Record(_effects[i]);
        _effects.Clear();
        _table?.Stepped(Contender);
        return this;
    }

    private void Record(in RecipeEffect effect)
    {
        switch (effect.Kind)
        {
            case RecipeEffectKind.Request:
                _asked.Add((effect.Ticket, effect.Op));
                var reader = new JuteReader(_effects.Record(effect));
                _output.Add(effect.Op == OpCode.Multi ? DescribeMulti(ref reader) : Describe(effect.Op, reader.NonNull()));
                break;
            case RecipeEffectKind.Acquired:
                _output.Add($"Won {effect.Token}");
                break;
            case RecipeEffectKind.Ended:
                _output.Add(effect.Error == ErrorCode.Ok ? $"Ended {effect.Reason}" : $"Ended {effect.Reason} {effect.Error}");
                break;
            case RecipeEffectKind.Finished:
                _output.Add(effect.Error == ErrorCode.Ok ? "Left" : $"Left {effect.Error}");
                break;
        }
    }

    private string DescribeMulti(ref JuteReader reader)
    {
        List<string> parts = [];
        while (MultiHeader.Read(ref reader) is { Done: false, Op: var op })
            parts.Add(Describe(op, op == OpCode.Create ? CreateRequest.Read(ref reader, op).Path : PathIntRequest.Read(ref reader).Path));
        return string.Join(" + ", parts);
    }

    private string Describe(OpCode op, ReadOnlySpan<byte> bytes)
    {
        var path = Encoding.UTF8.GetString(bytes);
        if (op == OpCode.Create && Prefix().Match(path) is { Success: true } match)
            _prefix = match.Value;
        if (op == OpCode.Create && LockTwin.IsTwin(path))
            _twinPrefix = path[(_path.Length + 1)..];
        path = path.Replace(_twinPrefix, "^", StringComparison.Ordinal);
        return $"{op} {(_prefix.Length > 0 ? path.Replace(_prefix, "~", StringComparison.Ordinal) : path)}";
    }

    [GeneratedRegex("_c_[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}-|[0-9a-f]{32}(?=__)")]
    private static partial Regex Prefix();
}
