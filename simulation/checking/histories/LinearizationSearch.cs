namespace Quorate.Simulation.Checking;

/// <summary>An immutable state of a sequential specification.</summary>
internal interface ISequentialModel<TModel, in TOperation>
{
    /// <summary>The hash of the state. The search treats states with the same hash as equal.</summary>
    ulong Fingerprint { get; }

    /// <summary>
    /// Returns whether the given operation's observed result is possible in this state, and sets <paramref name="next"/> to the resulting
    /// state. An operation with an unknown outcome must be accepted in every state.
    /// </summary>
    bool TryStep(TOperation operation, out TModel next);
}

/// <summary>
/// An operation, with the times between which it may have taken effect. An operation with an unknown outcome is treated as returning after
/// all others.
/// </summary>
internal readonly record struct Candidate<TOperation>(TOperation Operation, long Call, long Return);

/// <summary>
/// The search for an order of operations that a model accepts and that respects real time. It is the algorithm of Wing and Gong with the
/// cache of Lowe, as in Porcupine.
/// </summary>
internal sealed class LinearizationSearch<TModel, TOperation>
    where TModel : ISequentialModel<TModel, TOperation>
{
    private sealed class Entry
    {
        public required int Position { get; init; }
        public Entry? Return { get; init; }   // for a call event, the matching return event; null for a return event
        public Entry? Next { get; set; }
        public Entry Previous { get; set; } = null!;
    }

    private readonly List<Candidate<TOperation>> _candidates;
    private readonly int _stepsMax;
    private readonly Entry _head = new() { Position = -1 };
    private readonly HashSet<(UInt128 Taken, ulong State)> _visited = [];

    public LinearizationSearch(List<Candidate<TOperation>> tries, int stepsMax)
    {
        (_candidates, _stepsMax) = (tries, stepsMax);
        var events = new List<(long At, bool IsCall, Entry Entry)>();
        for (var i = 0; i < tries.Count; i++)
        {
            var end = new Entry { Position = i };
            events.Add((tries[i].Call, true, new() { Position = i, Return = end }));
            events.Add((tries[i].Return, false, end));
        }
        var last = _head;
        foreach (var (_, _, entry) in events.OrderBy(e => e.At).ThenBy(e => !e.IsCall).ThenBy(e => e.Entry.Position))
        {
            entry.Previous = last;
            last = last.Next = entry;
        }
    }

    /// <summary>The number of operations in the longest partial linearization found, for the failure message.</summary>
    public int Longest { get; private set; }

    /// <summary>The operation that could not be appended to the longest partial linearization, for the failure message.</summary>
    public TOperation? Stuck { get; private set; }

    /// <summary>Returns whether the history is linearizable, or null if the search hit its step limit.</summary>
    public bool? Run(TModel initial)
    {
        var state = initial;
        var path = new Stack<(Entry Entry, TModel Before)>();
        var taken = UInt128.Zero;
        var steps = 0;
        for (var entry = _head.Next; _head.Next is not null;)
        {
            if (entry!.Return is null)
            {
                // The search has reached the return of an operation that is not linearized yet, so backtrack.
                if (path.Count >= Longest)
                    (Longest, Stuck) = (path.Count, _candidates[entry.Position].Operation);
                if (path.Count == 0)
                    return false;
                var undone = path.Pop();
                state = undone.Before;
                taken -= Mark(undone.Entry.Position);
                PutBack(undone.Entry);
                entry = undone.Entry.Next;
                continue;
            }
            if (++steps > _stepsMax)
                return null;
            var tried = _candidates[entry.Position].Operation;
            if (state.TryStep(tried, out var next)
                && _visited.Add((taken + Mark(entry.Position), next.Fingerprint)))
            {
                path.Push((entry, state));
                state = next;
                taken += Mark(entry.Position);
                Lift(entry);
                entry = _head.Next;
            }
            else
                entry = entry.Next;
        }
        return true;
    }

    /// <summary>
    /// Returns a 128-bit hash of an operation's index. The sum of these hashes identifies a set of operations in the search cache.
    /// </summary>
    private static UInt128 Mark(int place) => new(Hash64.Bits((ulong)place * 2 + 1), Hash64.Bits((ulong)place * 2 + 2));

    private static void Lift(Entry call)
    {
        Unlink(call);
        Unlink(call.Return!);
    }

    private static void PutBack(Entry call)
    {
        Link(call.Return!);
        Link(call);
    }

    private static void Unlink(Entry entry)
    {
        entry.Previous.Next = entry.Next;
        if (entry.Next is not null)
            entry.Next.Previous = entry.Previous;
    }

    private static void Link(Entry entry)
    {
        entry.Previous.Next = entry;
        if (entry.Next is not null)
            entry.Next.Previous = entry;
    }
}
