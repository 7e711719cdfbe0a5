namespace Quorate;

public sealed partial class QuorateSession
{
    internal CounterTurns CounterTurns { get; }
}

/// <summary>
/// Decides when a session's counter updates run: those of the same counter one after another, and after a pause if they conflict with
/// another session's.
/// </summary>
internal sealed class CounterTurns(SeededRandom random)
{
    /// <summary>The bounds of the pause after consecutive conflicts, as multiples of the duration of the attempt that failed.</summary>
    private static readonly int[] BackoffFactors = [1, 4, 16, 64, 256];

    private static readonly TimeSpan BackoffMax = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, LinkedList<Turn>> _queues = [];

    /// <summary>Joins the queue of a counter. Dispose the result to leave it, even if the turn has not begun.</summary>
    public Turn Join(string path, Instant now)
    {
        var turn = new Turn(this, path) { ProgressAt = now };
        lock (_gate)
        {
            if (!_queues.TryGetValue(path, out var queue))
                queue = _queues[path] = [];
            queue.AddLast(turn.Place);
            if (queue.Count == 1)
                turn.Begun.SetResult();
        }
        return turn;
    }

    /// <summary>
    /// Returns a random pause. It scales with the attempt's duration, which grows with the distance and with the number of contenders. Its
    /// bound starts over after the largest factor, so that a client that never pauses does not starve the others.
    /// </summary>
    public TimeSpan Backoff(int earlierConflicts, TimeSpan attempt)
    {
        var bound = Math.Clamp(attempt.Ticks * BackoffFactors[earlierConflicts % BackoffFactors.Length], 1, BackoffMax.Ticks);
        lock (_gate)
            return random.Between(TimeSpan.Zero, new(bound));
    }

    private void Leave(string path, Turn turn)
    {
        Turn? next;
        lock (_gate)
        {
            var queue = _queues[path];
            next = turn.Place.Previous is null ? turn.Place.Next?.Value : null;
            queue.Remove(turn.Place);
            if (queue.Count == 0)
                _queues.Remove(path);
            next?.ProgressAt = Instant.Later(next.ProgressAt, turn.ProgressAt);
        }
        next?.Begun.SetResult();
    }

    /// <summary>One update's place in a queue.</summary>
    internal sealed class Turn(CounterTurns turns, string path) : IDisposable
    {
        public TaskCompletionSource Begun { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public LinkedListNode<Turn> Place => field ??= new(this);

        /// <summary>
        /// When the update was called or its queue last got a reply, whichever is later. The request timeout counts from there. So a long
        /// queue causes no timeouts, and in an outage all its updates time out together.
        /// </summary>
        public Instant ProgressAt { get; set; }

        public void Dispose() => turns.Leave(path, this);
    }
}
