using System.Text;
using Quorate.Kernel;
using Quorate.Kernel.Clients;
using Quorate.Kernel.Primitives;
using Quorate.Kernel.Recipes;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Recipes;

/// <summary>
/// A test harness that runs several lock contenders against a minimal model of the server. Replies and watch events arrive in random order,
/// events are sometimes duplicated, and connections break at any time. The only guarantee is that each contender's requests are executed in
/// the order they were sent.
/// </summary>
internal sealed class ContenderGroup
{
    private readonly SortedDictionary<string, (long Owner, long Czxid)> _tree = new(StringComparer.Ordinal);
    private readonly SeededRandom _random;
    private readonly Participant[] _participants;
    private int _counter;
    private long _zxid;

    /// <summary>Creates the contenders. By default, the sequence counter of their znodes is about to overflow.</summary>
    public ContenderGroup(LockMode[] modes, ulong seed, int firstNumber = int.MaxValue - 4)
    {
        _counter = firstNumber;
        _random = new(seed);
        _participants = new Participant[modes.Length];
        for (var i = 0; i < modes.Length; i++)
            _participants[i] = new(this, i + 1, modes[i], _random.Next());
    }

    public IReadOnlyList<Participant> Participants => _participants;

    /// <summary>
    /// Advances a random contender by one request, reply or watch event, or occasionally breaks its connection if
    /// <paramref name="withBreaks"/> is true. Returns false if nothing is pending.
    /// </summary>
    public bool Step(bool withBreaks)
    {
        var busy = Array.FindAll(_participants, static participant => participant.IsBusy);
        if (busy.Length == 0)
            return false;
        var participant = busy[(int)_random.Below((ulong)busy.Length)];
        if (withBreaks && _random.Below(20) == 0)
            participant.BreakConnection();
        else
            participant.Advance();
        return true;
    }

    /// <summary>Deletes a random contender's lock znode, as an unrelated client could.</summary>
    public void DeleteAny()
    {
        if (_tree.Count > 0)
            Delete(_tree.Keys.ElementAt((int)_random.Below((ulong)_tree.Count)));
    }

    private ErrorCode Delete(string path)
    {
        if (!_tree.Remove(path))
            return ErrorCode.NoNode;
        foreach (var participant in _participants)
            participant.SeeDeleted(path);
        return ErrorCode.Ok;
    }

    /// <summary>A contender, the pending requests of its session, and the replies and events in transit.</summary>
    internal sealed class Participant
    {
        private readonly ContenderGroup _group;
        private readonly long _session;
        private readonly RecipeEffects _effects = new();
        private readonly Queue<(ulong Ticket, OpCode Op, byte[] Record)> _asked = new();
        private readonly List<Reply> _replies = [];
        private readonly HashSet<string> _watched = [];
        private readonly HashSet<ulong> _writes = [];

        public Participant(ContenderGroup group, long session, LockMode mode, ulong seed)
        {
            (_group, _session) = (group, session);
            Contender = new(new() { Path = "/q"u8.ToArray(), LockMode = mode }, seed);
            Step(Input(RecipeInputKind.Tick));
        }

        private sealed record Reply(RecipeInputKind Kind, ulong Ticket, RequestOutcome Outcome, ErrorCode Error, byte[] Bytes);

        public Contender Contender { get; }

        public bool IsBusy => _asked.Count + _replies.Count > 0;

        public bool MayAct => Contender.MayAct(default, Instant.Never);

        public int Wins { get; private set; }

        /// <summary>The names of the existing lock znodes that are ahead of this contender's znode, in other words older than it.</summary>
        public IEnumerable<byte[]> Earlier => from znode in _group._tree
                                              where znode.Value.Czxid < Contender.Token.Value
                                              select Encoding.UTF8.GetBytes(znode.Key[3..]);

        public void Leave() => Step(Input(RecipeInputKind.Release));

        public void SeeDeleted(string path)
        {
            if (!_watched.Remove(path))
                return;
            for (var times = 1 + (int)_group._random.Below(2); times > 0; times--)
                _replies.Add(new(RecipeInputKind.Event, 0, default, default, Encoding.UTF8.GetBytes(path)));
        }

        /// <summary>
        /// Randomly either executes this contender's oldest pending request, or delivers one of its replies or watch events.
        /// </summary>
        public void Advance()
        {
            if (_asked.Count > 0 && (_replies.Count == 0 || _group._random.Below(2) == 0))
            {
                var (ticket, op, record) = _asked.Dequeue();
                var (error, body) = Perform(op, record);
                _replies.Add(new(RecipeInputKind.Done, ticket, RequestOutcome.Answered, error, body));
                return;
            }
            var at = (int)_group._random.Below((ulong)_replies.Count);
            var letter = _replies[at];
            _replies.RemoveAt(at);
            Feed(letter);
        }

        /// <summary>
        /// Simulates a lost connection. The server executes a random prefix of the pending requests, but the contender gets ConnectionLoss
        /// for every request whose reply it has not yet received.
        /// </summary>
        public void BreakConnection()
        {
            var lost = _asked.ToArray();
            _asked.Clear();
            var carried = (int)_group._random.Below((ulong)lost.Length + 1);
            var answered = _replies.FindAll(static letter => letter.Kind == RecipeInputKind.Done);
            _replies.RemoveAll(static letter => letter.Kind == RecipeInputKind.Done);
            foreach (var letter in answered)
                Feed(letter with
                {
                    Outcome = _writes.Contains(letter.Ticket) ? RequestOutcome.Unknown : RequestOutcome.NotExecuted,
                    Error = ErrorCode.ConnectionLoss,
                });
            for (var i = 0; i < lost.Length; i++)
            {
                if (i < carried)
                    Perform(lost[i].Op, lost[i].Record);
                Feed(new(RecipeInputKind.Done, lost[i].Ticket, Changes(lost[i].Op) ? RequestOutcome.Unknown : RequestOutcome.NotExecuted,
                    ErrorCode.ConnectionLoss, []));
            }
        }

        private static bool Changes(OpCode op) => op is OpCode.Create or OpCode.CreateContainer or OpCode.Delete;

        private RecipeInput Input(RecipeInputKind kind) =>
            new() { Now = default, FenceAt = Instant.Never, Session = new(_session), State = SessionState.Connected, Kind = kind };

        private void Feed(Reply letter) => Step(Input(letter.Kind) with
        {
            Ticket = letter.Ticket,
            Outcome = letter.Outcome,
            Error = letter.Error,
            Event = WatchEvent.NodeDeleted,
            Bytes = letter.Bytes,
        });

        private void Step(in RecipeInput input)
        {
            Contender.Step(input, _effects);
            Contender.CheckInvariants();
            for (var i = 0; i < _effects.Count; i++)
            {
                if (_effects[i].Kind == RecipeEffectKind.Acquired)
                    Wins++;
                if (_effects[i].Kind != RecipeEffectKind.Request)
                    continue;
                if (Changes(_effects[i].Op))
                    _writes.Add(_effects[i].Ticket);
                _asked.Enqueue((_effects[i].Ticket, _effects[i].Op, _effects.Record(_effects[i]).ToArray()));
            }
            _effects.Clear();
        }

        private (ErrorCode Error, byte[] Body) Perform(OpCode op, byte[] record)
        {
            var reader = new JuteReader(record);
            var path = Encoding.UTF8.GetString(reader.NonNull());
            var arena = new Arena();
            var writer = new JuteWriter(arena);
            switch (op)
            {
                case OpCode.Create:
                    var number = _group._counter;
                    _group._counter = unchecked(number + 1);
                    path += number.ToString(number < 0 ? "D9" : "D10", System.Globalization.CultureInfo.InvariantCulture);
                    _group._tree.Add(path, (_session, ++_group._zxid));
                    writer.Buffer(Encoding.UTF8.GetBytes(path));
                    return (ErrorCode.Ok, arena.Written.ToArray());
                case OpCode.Delete:
                    return (_group.Delete(path), []);
                case OpCode.GetChildren:
                    writer.Int(_group._tree.Count);
                    foreach (var name in _group._tree.Keys)
                        writer.Buffer(Encoding.UTF8.GetBytes(name[3..]));
                    return (ErrorCode.Ok, arena.Written.ToArray());
                case OpCode.GetData when !_group._tree.TryGetValue(path, out _):
                    return (ErrorCode.NoNode, []);
                case OpCode.GetData:
                    _watched.Add(path);
                    writer.Buffer(default);
                    writer.Long(_group._tree[path].Czxid);
                    writer.Raw(new byte[36]);
                    writer.Long(_group._tree[path].Owner);
                    writer.Raw(new byte[16]);
                    return (ErrorCode.Ok, arena.Written.ToArray());
                default:
                    return (ErrorCode.Ok, []);
            }
        }
    }
}
