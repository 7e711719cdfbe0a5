using System.Collections;
using System.Reflection;
using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Kernel.Primitives;

namespace Quorate.Tests.Consensus;

/// <summary>
/// Explores all sequences of a few events with two or three members: which frame arrives or is lost, which disk completes a request, which
/// member times out or crashes. <see cref="RaftWorld"/> checks election safety, leader completeness and agreement on committed entries, and
/// each event is followed by a check of log matching.
/// </summary>
/// <remarks>
/// Frames on a link arrive in order, as hosts guarantee. A state that was reached before is not explored again. The state hash reduces each
/// timestamp to whether it has passed, and whether it did so less than an election timeout ago. Each exploration lists the conditions that
/// it must reach, because a search that is too shallow would otherwise pass vacuously.
/// </remarks>
[Slow]
public class StateSpaceTests
{
    [Fact]
    public void Raft_is_safe_in_a_newly_started_two_member_cluster() => Explore(
        new(2), depth: 13, new() { Timeouts = 3, Losses = 1, Crashes = 1, Proposals = 1 },
        Reached.Leader | Reached.LaterLeader | Reached.NewCommit);

    [Fact]
    public void Raft_is_safe_in_a_newly_started_three_member_cluster() =>
        Explore(new(3), depth: 8, new() { Timeouts = 2, Losses = 1, Crashes = 1 }, Reached.Leader);

    [Fact]
    public void Raft_is_safe_in_a_newly_started_three_member_cluster_without_message_loss() =>
        Explore(new(3), depth: 12, new() { Timeouts = 2 }, Reached.Leader | Reached.LaterLeader | Reached.NewCommit);

    [Fact]
    public void Raft_is_safe_while_the_leader_replicates_an_entry() => Explore(
        new(3) { Prepare = Elect }, depth: 6, new() { Timeouts = 2, Losses = 2, Crashes = 1, Proposals = 1 }, Reached.Commit);

    [Fact]
    public void Raft_is_safe_when_an_election_interrupts_replication() => Explore(
        new(3) { Prepare = Elect }, depth: 10, new() { Elections = 1, Losses = 1, Proposals = 1 },
        Reached.Commit | Reached.LaterLeader | Reached.NewCommit);

    [Fact]
    public void Raft_is_safe_when_two_candidates_challenge_a_leader_with_an_unreplicated_entry() =>
        Explore(Deposed, depth: 8, new() { Elections = 2, Losses = 1, Crashes = 1 }, Reached.LaterLeader);

    [Fact]
    public void Raft_is_safe_when_a_leader_with_an_unreplicated_entry_is_deposed() =>
        Explore(Deposed, depth: 10, new() { Elections = 1, Losses = 1, Crashes = 1 }, Reached.LaterLeader | Reached.NewCommit);

    private static readonly InitialState Deposed = new(3)
    {
        Prepare = world =>
        {
            Elect(world);
            world.Isolate(1);
            world[1].Propose("own");
            world.Settle();
            world.Heal();
        },
    };

    private static void Elect(RaftWorld world)
    {
        world.StartElection(1);
        world.Settle();
    }

    private sealed record InitialState(int Members)
    {
        public Action<RaftWorld> Prepare { get; init; } = _ => { };
    }

    /// <summary>The number of events of each kind that may still occur on the path being explored.</summary>
    private readonly record struct Budget
    {
        public int Timeouts { get; init; }
        public int Elections { get; init; }
        public int Losses { get; init; }
        public int Crashes { get; init; }
        public int Proposals { get; init; }
    }

    private enum EventKind : byte
    {
        Arrive,
        Lose,
        Write,
        Timeout,
        StartElection,
        Crash,
        Propose,
    }

    /// <summary>
    /// Milestones that a state space search must reach. Asserting them prevents a search that is too shallow from passing vacuously.
    /// </summary>
    [Flags]
    private enum Reached
    {
        Nothing = 0,
        /// <summary>A leader is elected in the first term.</summary>
        Leader = 1,
        /// <summary>A leader is elected in a later term.</summary>
        LaterLeader = 2,
        /// <summary>An entry is committed from the term of the leader that the search started with.</summary>
        Commit = 4,
        /// <summary>An entry is committed from a term that began during the search.</summary>
        NewCommit = 8,
    }

    private readonly record struct Event(EventKind What, byte Member, byte To);

    private static void Explore(InitialState beginning, int depth, Budget budget, Reached expected)
    {
        var seen = new HashSet<ulong>();
        var first = new SortedDictionary<Reached, int>();
        var start = budget;
        var origin = Replay(beginning, [], ref start);
        var frontier = new List<(Event[] Path, List<Event> Choices)> { ([], Choices(origin, budget)) };
        for (var d = 1; d <= depth; d++)
        {
            var next = new List<(Event[], List<Event>)>();
            foreach (var (path, choices) in frontier)
                foreach (var choice in choices)
                {
                    Event[] longer = [.. path, choice];
                    var left = budget;
                    var world = Replay(beginning, longer, ref left);
                    world.ExpectLogsMatch();
                    if (!seen.Add(StateHash.Of(world, left.GetHashCode())))
                        continue;
                    next.Add((longer, Choices(world, left)));
                    foreach (var reached in Since(origin, world))
                        first.TryAdd(reached, d);
                }
            frontier = next;
        }
        var found = string.Join(", ", first.Select(pair => $"{pair.Key} after {pair.Value} events"));
        TestContext.Current.TestOutputHelper?.WriteLine($"{seen.Count} states: {found}");
        Assert.True(seen.Count > 1000, $"only {seen.Count} states");
        Assert.Equal(expected, first.Keys.Aggregate(Reached.Nothing, (all, one) => all | one));
    }

    /// <summary>Returns the conditions that were reached since the initial state.</summary>
    private static IEnumerable<Reached> Since(RaftWorld origin, RaftWorld world)
    {
        var term = origin.HasLeader ? origin.Leader.Raft.Term : default;
        if (world.HasLeader && world.Leader.Raft.Term > term)
            yield return world.Leader.Raft.Term.Value > Math.Max(1, term.Value) ? Reached.LaterLeader : Reached.Leader;
        if (world.CommittedEntries.Count > origin.CommittedEntries.Count)
            yield return world.CommittedEntries[^1].Term > term ? Reached.NewCommit : Reached.Commit;
    }

    private static RaftWorld Replay(InitialState beginning, Event[] path, ref Budget budget)
    {
        var world = new RaftWorld(beginning.Members, limits: Tiny);
        beginning.Prepare(world);
        foreach (var happening in path)
            budget = Happen(world, happening, budget);
        return world;
    }

    private static readonly Limits Tiny = new()
    {
        LogRingBytes = 512,
        LogRingEntries = 16,
        FrameBytes = 64,
        IdentityBytes = 0,
        InflightFrames = 4,
    };

    private static List<Event> Choices(RaftWorld world, Budget left)
    {
        var choices = new List<Event>();
        foreach (var link in world.Frames.Select(flight => (flight.From, flight.To)).Distinct())
        {
            choices.Add(new(EventKind.Arrive, link.From.Value, link.To.Value));
            if (left.Losses > 0)
                choices.Add(new(EventKind.Lose, link.From.Value, link.To.Value));
        }
        foreach (var member in world.All)
        {
            var id = member.Id.Value;
            if (member.DiskWaiting > 0)
                choices.Add(new(EventKind.Write, id, 0));
            if (left.Timeouts > 0)
                choices.Add(new(EventKind.Timeout, id, 0));
            if (left.Elections > 0 && member.Raft.Role != Role.Leader)
                choices.Add(new(EventKind.StartElection, id, 0));
            if (left.Crashes > 0)
                choices.Add(new(EventKind.Crash, id, 0));
            if (left.Proposals > 0 && member.Raft.IsEstablishedLeader)
                choices.Add(new(EventKind.Propose, id, 0));
        }
        return choices;
    }

    private static Budget Happen(RaftWorld world, Event happening, Budget left)
    {
        var member = world[happening.Member];
        switch (happening.What)
        {
            case EventKind.Arrive:
                world.Deliver(First(world, happening));
                return left;
            case EventKind.Lose:
                world.Frames.Remove(First(world, happening));
                return left with { Losses = left.Losses - 1 };
            case EventKind.Write:
                member.FinishDisk();
                return left;
            case EventKind.Timeout:
                member.Now = member.Now with { Instant = Instant.Later(member.Now.Instant, member.Raft.NextDeadline) };
                member.Step(() => { });
                return left with { Timeouts = left.Timeouts - 1 };
            case EventKind.StartElection:
                world.StartElection(happening.Member);
                return left with { Elections = left.Elections - 1 };
            case EventKind.Crash:
                world.Start(happening.Member);
                return left with { Crashes = left.Crashes - 1 };
            default:
                member.Propose("x");
                return left with { Proposals = left.Proposals - 1 };
        }
    }

    private static FrameInFlight First(RaftWorld world, Event happening) =>
        world.Frames.First(flight => flight.From.Value == happening.Member && flight.To.Value == happening.To);

    /// <summary>Computes a hash of a state: all fields of the members, by reflection, and the pending frames and disk requests.</summary>
    private static class StateHash
    {
        private static readonly Type[] Ignored = [typeof(SeededRandom), typeof(Settings), typeof(Limits), typeof(Kernel.ITrace),
            typeof(IReplica), typeof(WallTime), typeof(LeaderTime), typeof(TimeSpan), typeof(byte[]), typeof(AcknowledgementKey)];
        private static readonly string[] IgnoredNames = ["_responseCount", "_frames", "_framedBytes"];
        private static readonly Dictionary<Type, FieldInfo[]> Fields = [];

        public static ulong Of(RaftWorld world, int budget)
        {
            var hash = (ulong)budget;
            foreach (var flight in world.Frames.OrderBy(flight => (flight.From.Value, flight.To.Value)))
                Add(ref hash, Hash64.Bytes(flight.Frame, flight.From.Value * 256ul + flight.To.Value));
            foreach (var member in world.All)
            {
                foreach (var number in member.DiskState())
                    Add(ref hash, number);
                Add(ref hash, member.Raft, member.Now.Instant, world.ElectionTimeout);
            }
            return hash;
        }

        private static void Add(ref ulong hash, ulong value) => hash = Hash64.Bits(hash ^ value) + 0x9E3779B97F4A7C15;

        private static void Add(ref ulong hash, object? value, Instant now, TimeSpan timeout)
        {
            switch (value)
            {
                case null:
                    Add(ref hash, 1);
                    break;
                case Instant at:
                    Add(ref hash, at == Instant.Never ? 2ul : at > now ? 3 : now - at < timeout ? 4ul : 5);
                    break;
                case Enum or bool or byte or int or uint or long or ulong:
                    Add(ref hash, unchecked((ulong)Convert.ToInt64(value is ulong large ? unchecked((long)large) : value)));
                    break;
                case EntryLog log:
                    for (var index = log.Base; index <= log.Last; index = index.Next)
                        Add(ref hash, log.ChainAt(index));
                    break;
                case Membership membership:
                    Add(ref hash, (ulong)membership.GetHashCode());
                    break;
                case Inflights inflights:
                    Add(ref hash, (ulong)inflights.Count);
                    break;
                case Array { Length: > 64 }:
                    break;   // Skip the table of peers by server id, because the same objects are hashed through the peer list.
                case IEnumerable all:
                    foreach (var one in all)
                        Add(ref hash, one, now, timeout);
                    break;
                default:
                    foreach (var field in FieldsOf(value.GetType()))
                        Add(ref hash, field.GetValue(value), now, timeout);
                    break;
            }
        }

        private static FieldInfo[] FieldsOf(Type type)
        {
            if (!Fields.TryGetValue(type, out var fields))
                Fields[type] = fields = [.. type.GetFields(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
                    .Where(field => !Ignored.Contains(field.FieldType) && !IgnoredNames.Contains(field.Name))];
            return fields;
        }
    }
}
