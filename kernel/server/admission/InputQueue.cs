namespace Quorate.Kernel.Admission;

/// <summary>
/// A host's input queue. Priority inputs overtake ordinary ones (docs/design/admission.md#members-first), and each kind keeps its order.
/// </summary>
internal sealed class InputQueue<T>
{
    /// <summary>How many priority inputs may overtake the oldest ordinary input, so that peer traffic cannot starve the clients.</summary>
    public const int PassesMax = 32;

    private readonly Queue<(T Input, long Position)> _priority = new(), _ordinary = new();
    private int _passes;

    public int Count => _priority.Count + _ordinary.Count;

    public int PriorityCount => _priority.Count;

    /// <summary>The total number of inputs ever enqueued. It is also the position (sequence number) that the next input gets.</summary>
    public long Added { get; private set; }

    /// <summary>The position of the oldest input that is still queued, or <c>Added</c> if the queue is empty.</summary>
    public long OldestPosition => Math.Min(FirstPosition(_priority), FirstPosition(_ordinary));

    /// <summary>
    /// The total number of inputs that were dequeued without overtaking an older one. <see cref="InputPasses"/> counts only these as
    /// progress. Otherwise priority inputs could make the backlog appear processed while an old ping is still queued, and its session could
    /// expire.
    /// </summary>
    public long TakenInOrder { get; private set; }

    public void Enqueue(in T input, bool hasPriority)
    {
        var lane = hasPriority ? _priority : _ordinary;
        lane.Enqueue((input, Added++));
    }

    /// <summary>Takes the next input. The queue must not be empty.</summary>
    public T Dequeue()
    {
        if (FirstPosition(_priority) < FirstPosition(_ordinary))
        {
            TakenInOrder++;
            return _priority.Dequeue().Input;
        }
        if (_priority.Count > 0 && _passes < PassesMax)
        {
            _passes++;
            return _priority.Dequeue().Input;
        }
        _passes = 0;
        TakenInOrder++;
        return _ordinary.Dequeue().Input;
    }

    private long FirstPosition(Queue<(T Input, long Position)> lane) => lane.TryPeek(out var first) ? first.Position : Added;
}

/// <summary>The rule that gives an input priority in an <see cref="InputQueue{T}"/>.</summary>
internal static class InputPriority
{
    /// <summary>
    /// Returns whether inputs of this kind overtake client traffic. Peer events do, and so do disk completions, because other members wait
    /// for this member's flushes.
    /// </summary>
    public static bool HasPriority(this InputKind kind) =>
        kind is InputKind.PeerFrame or InputKind.PeerConnected or InputKind.PeerDisconnected or InputKind.DiskDone;
}
