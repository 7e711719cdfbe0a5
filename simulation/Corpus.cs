using Quorate.Simulation.Times;

namespace Quorate.Simulation;

/// <summary>
/// The scenarios that a learning campaign keeps. A scenario is kept if it reaches a pair of events that no run has reached before. Later
/// runs repeat it up to the rarest pairs, and continue from there with new faults.
/// </summary>
/// <remarks>
/// The events are the lines that members log, without their numbers: warnings, changes of role, truncations and branches of failpoints.
/// Each stands for a branch of the kernel. A pair is two events in a row on the same member.
/// </remarks>
internal sealed class Corpus
{
    /// <summary>The most events of a run that is kept. Longer runs would take most of the campaign's time.</summary>
    private const long EventsMax = 200_000;

    /// <summary>The number of random pairs among which the rarest is chosen.</summary>
    private const int Candidates = 8;

    private static readonly TimeSpan Continuation = TimeSpan.FromSeconds(4);

    /// <summary>A pair of events: the scenario that reached it first, when it did, and how often it has occurred.</summary>
    private sealed record Pair(Scenario Scenario, TimeSpan At)
    {
        public long Count { get; set; }
    }

    private readonly Dictionary<(ulong First, ulong Second), Pair> _byEvents = [];
    private readonly List<Pair> _pairs = [];

    /// <summary>The number of different pairs so far.</summary>
    public int Count => _pairs.Count;

    /// <summary>Returns the scenario for a seed: that of the swarm, or for every other seed a variation of a kept scenario.</summary>
    public Scenario Draw(ulong seed, int? members)
    {
        var chance = new RandomStream(seed, "corpus");
        if (_pairs.Count == 0 || chance.Below(2) == 0)
            return Swarm.Expand(seed, members);
        var rarest = Enumerable.Range(0, Candidates).Select(_ => _pairs[chance.Below(_pairs.Count)]).MinBy(static pair => pair.Count)!;
        return Continue(rarest.Scenario, rarest.At, seed);
    }

    /// <summary>Counts the pairs in the storm of a run, and keeps its scenario for those that are new.</summary>
    public void Learn(Outcome outcome)
    {
        // The expectations of a scenario hold only with its own faults.
        if (outcome.Violation is not null || outcome.Events > EventsMax || outcome.Scenario.Expectations.Count > 0)
            return;
        var scenario = outcome.Scenario;
        var last = new ulong[scenario.Servers + 1];
        foreach (var line in outcome.Log)
        {
            var at = line.At - TrueTime.Start;
            if (line.Member == default || at < scenario.WarmUp || at > scenario.WarmUp + scenario.Storm)
                continue;
            var events = (First: last[line.Member.Value], Second: EventOf(line.Text));
            last[line.Member.Value] = events.Second;
            if (!_byEvents.TryGetValue(events, out var pair))
                _pairs.Add(_byEvents[events] = pair = new(scenario, at));
            pair.Count++;
        }
    }

    /// <summary>Returns a scenario that runs like another until a time, and has the faults of another seed from then on.</summary>
    private static Scenario Continue(Scenario scenario, TimeSpan from, ulong seed)
    {
        var start = TimeSpan.FromMilliseconds((long)from.TotalMilliseconds + 1);
        var rest = scenario with { Seed = seed, WarmUp = start, Storm = Continuation };
        return scenario with
        {
            Storm = start + Continuation - scenario.WarmUp,
            Faults =
            [
                .. scenario.Faults.Where(fault => fault.At < start),
                .. new SwarmFaults(rest with { Faults = new SwarmFaults(rest).Draw() }).DrawIrregular(),
            ],
        };
    }

    /// <summary>Returns a hash of the words of a line that contain no digit.</summary>
    private static ulong EventOf(ReadOnlySpan<char> text)
    {
        var hash = 0UL;
        foreach (var word in text.Split(' '))
            if (!text[word].ContainsAnyInRange('0', '9'))
                foreach (var letter in text[word])
                    hash = hash * 31 + letter;
        return hash;
    }
}
