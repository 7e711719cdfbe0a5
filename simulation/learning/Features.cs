using System.Numerics;
using System.Runtime.InteropServices;
using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Kernel.Ground;
using Quorate.Kernel.Machines;
using Quorate.Simulation.Checking;
using Quorate.Simulation.Histories;
using Quorate.Simulation.Times;

namespace Quorate.Simulation.Learning;

/// <summary>The groups of features. Each counts the same, however many features it has.</summary>
internal enum FeatureGroup
{
    /// <summary>Log messages of members.</summary>
    Messages,
    /// <summary>Something that a member does, paired with a fact about its state.</summary>
    States,
    /// <summary>Log entries with their results, and up to three successive entries of a session.</summary>
    Sessions,
    /// <summary>Results of requests, watch events, and which of them a client saw before its connection ended.</summary>
    Clients,
    /// <summary>The beginning or end of a lock, paired with the client's previous change of lock or session and its age.</summary>
    Locks,
    /// <summary>Two successive log messages of a member.</summary>
    MessagePairs,
    /// <summary>Two successive failpoints, truncations, installed snapshots or stops of a member.</summary>
    Moments,
}

/// <summary>An event or a combination of events, without ids, paths and times.</summary>
internal readonly record struct Feature(FeatureGroup Group, ulong Hash);

/// <summary>The features that a run reaches. It takes the notifications of a checker, but neither checks nor changes the run.</summary>
internal sealed class Features : HistoryChecker
{
    /// <summary>The number of words that identify a log message. Later words often quote paths and other messages.</summary>
    private const int MessageWords = 8;

    /// <summary>The value for a missing result. No error code is positive.</summary>
    private const int NoAnswer = 1;

    private enum Kind { Message, Failpoint, Frame, Fact, Stop, Install, Truncation, Entry, Result, Watch, Session, Lock }

    private readonly Dictionary<Feature, int> _counts = [];
    private readonly Dictionary<(ulong Event, uint Facts), int> _memberEvents = [];
    private readonly (uint Facts, ulong Message, ulong Moment)[] _members = new (uint, ulong, ulong)[byte.MaxValue + 1];
    private readonly Dictionary<SessionId, (ulong BeforeLast, ulong Last, Term Term, int Timeout)> _sessions = [];
    private readonly Dictionary<int, (ulong Seen, ulong Change, TrueTime ChangedAt)> _clients = [];
    private LogIndex _applied;

    /// <summary>How often the run reached each feature. It is complete when the run has ended.</summary>
    public IReadOnlyDictionary<Feature, int> Counts => _counts;

    /// <summary>Records the state of a member after a batch.</summary>
    public void Processed(ServerId member, Server server)
    {
        var facts = FactsOf(server);
        for (var changed = facts ^ _members[member.Value].Facts; changed != 0; changed &= changed - 1)
        {
            var fact = BitOperations.TrailingZeroCount(changed);
            OnMember(member, Event(Kind.Fact, fact, facts >> fact & 1));
        }
        _members[member.Value].Facts = facts;
    }

    /// <summary>Records a frame to another member.</summary>
    public void Sends(ServerId member, ReadOnlySpan<byte> frame) => OnMember(member, Event(Kind.Frame, (int)PeerCodec.KindOf(frame)));

    /// <summary>Records that a member has passed a failpoint.</summary>
    public void Fired(ServerId member, Failpoint point) => Moment(member, Event(Kind.Failpoint, (int)point));

    /// <summary>Records that a lock of a client has ended, or with <see cref="Ending.None"/> that it was acquired.</summary>
    public void LockChanged(int client, Ending reason, TrueTime now)
    {
        ref var last = ref At(_clients, client);
        var change = Event(Kind.Lock, (int)reason);
        Count(FeatureGroup.Locks, Pair(Pair(last.Change, change), (ulong)long.Log2((long)(now - last.ChangedAt).TotalSeconds * 2)));
        (last.Change, last.ChangedAt) = (change, now);
    }

    public override void Ended(ServerId member)
    {
        Moment(member, Event(Kind.Stop));
        _members[member.Value] = default;
    }

    public override void Installed(ServerId member, LogIndex index, Zxid zxid, Digest digest) => Moment(member, Event(Kind.Install));

    public override void Truncated(ServerId member, LogIndex keep) => Moment(member, Event(Kind.Truncation));

    public override void Noted(ServerId member, NoteLevel level, string text)
    {
        var message = MessageOf(text);
        Count(FeatureGroup.Messages, message);
        Count(FeatureGroup.MessagePairs, Pair(_members[member.Value].Message, message));
        _members[member.Value].Message = message;
    }

    public override void Applied(ServerId member, in AppliedEntry entry)
    {
        if (entry.Index <= _applied)
            return;
        _applied = entry.Index;
        var command = entry.Command;
        var session = command.Kind == CommandKind.CreateSession ? new(entry.Zxid.Value) : command.Session;
        Count(FeatureGroup.Sessions, Event(Kind.Entry, (int)command.Kind, (int?)entry.Answer ?? NoAnswer));
        if (session == SessionId.None)
            return;
        ref var past = ref At(_sessions, session);
        var timeout = command.Kind is CommandKind.CreateSession or CommandKind.Attach
            ? SessionCommand.Read(command.Body).TimeoutMilliseconds
            : past.Timeout;
        var change = Event(Kind.Entry, (int)command.Kind, timeout.CompareTo(past.Timeout));
        Count(FeatureGroup.Sessions, Pair(Pair(past.Last, change), Math.Min(entry.Term.Value - past.Term.Value, 2)));
        Count(FeatureGroup.Sessions, Pair(Pair(past.BeforeLast, past.Last), change));
        past = (past.Last, change, entry.Term, timeout);
    }

    public override void Returned(Operation operation)
    {
        var result = Event(Kind.Result, (int)operation.Request.Op, (int?)operation.Answer?.Error ?? NoAnswer);
        Count(FeatureGroup.Clients, result);
        if (operation.Answer is not null)
            At(_clients, operation.Client).Seen = Event(Kind.Result, (int)operation.Request.Op);
    }

    public override void Observed(ObservedEvent seen)
    {
        ref var last = ref At(_clients, seen.Client);
        last.Seen = Event(Kind.Watch, (int)seen.What, seen.Zxid == ObservedEvent.CaughtUp ? 1 : 0);
        Count(FeatureGroup.Clients, last.Seen);
    }

    public override void Observed(ObservedSession seen)
    {
        ref var last = ref At(_clients, seen.Client);
        var change = Event(Kind.Session, (int)seen.What);
        Count(FeatureGroup.Clients, Pair(last.Seen, change));
        last = (change, change, seen.At);
    }

    public override void RunEnding(TrueTime now)
    {
        // Whole states are so many that most runs would reach a rare state. Single facts keep rarity meaningful.
        foreach (var ((what, facts), times) in _memberEvents)
            for (var rest = facts; rest != 0; rest &= rest - 1)
                Count(FeatureGroup.States, Pair(what, (ulong)BitOperations.TrailingZeroCount(rest)), times);
    }

    /// <summary>Returns a bit for each fact that is true of a server.</summary>
    private static uint FactsOf(Server server)
    {
        var raft = server.Raft;
        var facts = 1u << (int)raft.Role;
        foreach (var fact in (ReadOnlySpan<bool>)
        [
            raft.Leader == default, raft.IsEstablishedLeader, raft.IsTransferring, !raft.IsIntact, raft.IsOutdated, !raft.IsVoter,
            !raft.IsMember, raft.IsChanging, raft.Membership.IsJoint, raft.Membership.VoterSpan.Length == 1, server.RefusesClients,
            server.HasBacklog, server.State == ServerState.Recovering, server.State == ServerState.Stopping,
            server.ConnectionCount > 0,
        ])
            facts = facts << 1 | (fact ? 1u : 0);
        return facts;
    }

    /// <summary>Returns a hash of the first words of a message that contain no digit.</summary>
    private static ulong MessageOf(ReadOnlySpan<char> text)
    {
        var (hash, words) = (0L, 0);
        foreach (var word in text.Split(' '))
            if (!text[word].ContainsAnyInRange('0', '9') && words++ < MessageWords)
                foreach (var letter in text[word])
                    hash = hash * 31 + letter;
        return Event(Kind.Message, hash);
    }

    private void Moment(ServerId member, ulong what)
    {
        OnMember(member, what);
        Count(FeatureGroup.Moments, Pair(_members[member.Value].Moment, what));
        _members[member.Value].Moment = what;
    }

    private void OnMember(ServerId member, ulong what) => At(_memberEvents, (what, _members[member.Value].Facts))++;

    private void Count(FeatureGroup group, ulong hash, int times = 1) => At(_counts, new(group, hash)) += times;

    private static ulong Event(Kind kind, long what = 0, long detail = 0) => Pair(Pair((ulong)kind, (ulong)what), (ulong)detail);

    private static ulong Pair(ulong first, ulong second) => Hash64.Fold(first ^ 0xA0761D6478BD642F, second ^ 0xE7037ED1A0B428DB);

    private static ref TValue At<TKey, TValue>(Dictionary<TKey, TValue> values, TKey key) where TKey : notnull where TValue : struct =>
        ref CollectionsMarshal.GetValueRefOrAddDefault(values, key, out _);
}
