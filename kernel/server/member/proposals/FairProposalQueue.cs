namespace Quorate.Kernel.Members;

/// <summary>
/// The leader's queue of proposals that wait for space in the log. The leader's own clients and each forwarding member take turns, one
/// entry each, so that no member can starve the others.
/// </summary>
/// <remarks>
/// Each member's proposals stay in order, because the state machine rejects them out of order. The queue is only in memory: if this member
/// loses leadership, the forwarding members resend their proposals to the next leader.
/// </remarks>
/// <param name="self">This member's id. Its turn goes to the local clients in <see cref="Frontend.ConnectionsWaitingToPropose"/>.</param>
/// <param name="bytesMax">The per-member queue limit in bytes. At the limit, that member's proposals are rejected.</param>
internal sealed partial class FairProposalQueue(ServerId self, long bytesMax)
{
    private sealed class MemberQueue
    {
        public readonly ByteQueue Bytes = new();
        public readonly Ring<(ulong Ticket, long Position, int Length)> Commands = new(int.MaxValue);
        public long Size;
        public readonly HashSet<ulong> Tickets = [];
    }

    private readonly MemberQueue?[] _forwarded = new MemberQueue?[byte.MaxValue + 1];
    private readonly Ring<ServerId> _roundRobin = new(byte.MaxValue + 1);
    private bool _isSelfQueued;

    /// <summary>The number of forwarded proposals that wait.</summary>
    public int Forwarded { get; private set; }

    /// <summary>
    /// Queues a forwarded proposal; returns false if the sender's queue is full. Members resend proposals that do not appear in the log in
    /// time, so duplicates of queued proposals are ignored.
    /// </summary>
    public bool TryEnqueue(ServerId from, ulong ticket, ReadOnlySpan<byte> command)
    {
        var waiting = _forwarded[from.Value] ??= new();
        if (waiting.Tickets.Contains(ticket))
            return true;
        if (waiting.Size >= bytesMax)
            return false;
        if (waiting.Commands.Count == 0)
            _roundRobin.Enqueue(from);
        waiting.Commands.Enqueue((ticket, waiting.Bytes.Append(command), command.Length));
        waiting.Size += command.Length;
        waiting.Tickets.Add(ticket);
        Forwarded++;
        return true;
    }

    /// <summary>Gives the leader's own clients one turn in the round-robin order, unless they already have one.</summary>
    public void EnqueueSelf()
    {
        if (!_isSelfQueued)
            _roundRobin.Enqueue(self);
        _isSelfQueued = true;
    }

    /// <summary>
    /// Takes the next turn: either a forwarded proposal, or a turn for the leader's own clients. Returns false if the queue is empty.
    /// </summary>
    /// <param name="command">
    /// The proposal of another member; empty if this member's own clients are next. Valid until the next <see cref="TryEnqueue"/>.
    /// </param>
    public bool TryTake(out ReadOnlySpan<byte> command)
    {
        command = default;
        if (_roundRobin.Count == 0)
            return false;
        var origin = _roundRobin.Dequeue();
        if (origin == self)
        {
            _isSelfQueued = false;
            return true;
        }
        var waiting = _forwarded[origin.Value]!;
        var (ticket, position, length) = waiting.Commands.Dequeue();
        waiting.Tickets.Remove(ticket);
        command = waiting.Bytes.Read(position, length);
        waiting.Bytes.DropTo(position + length);
        waiting.Size -= length;
        Forwarded--;
        Invariant.Holds(Forwarded >= waiting.Commands.Count && waiting.Tickets.Count == waiting.Commands.Count);
        if (waiting.Commands.Count > 0)
            _roundRobin.Enqueue(origin);
        return true;
    }

    /// <summary>Discards all queued proposals when the leader or the term changes.</summary>
    public void Clear()
    {
        Array.Clear(_forwarded);
        _roundRobin.Clear();
        _isSelfQueued = false;
        Forwarded = 0;
    }
}
