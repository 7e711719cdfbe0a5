namespace Quorate.Kernel.Members;

internal sealed partial class FairProposalQueue
{
    /// <summary>Checks the counters, and that each member with a queued proposal appears exactly once in the round-robin order.</summary>
    public void CheckInvariants()
    {
        var forwarded = 0;
        var origins = _isSelfQueued ? 1 : 0;
        foreach (var waiting in _forwarded)
        {
            if (waiting is null)
                continue;
            CheckQueue(waiting);
            forwarded += waiting.Commands.Count;
            origins += waiting.Commands.Count > 0 ? 1 : 0;
        }
        Invariant.Holds(forwarded == Forwarded);
        Invariant.Holds(origins == _roundRobin.Count);
        foreach (var origin in _roundRobin.Uncounted)
            Invariant.Holds((origin == self && _isSelfQueued) || _forwarded[origin.Value] is { Commands.Count: > 0 });
    }

    private void CheckQueue(MemberQueue waiting)
    {
        var bytes = 0L;
        foreach (var (ticket, position, length) in waiting.Commands.Uncounted)
        {
            Invariant.Holds(waiting.Tickets.Contains(ticket) && waiting.Bytes.Contains(position, length));
            Invariant.Holds(bytes < bytesMax);   // only the last proposal may exceed the limit
            bytes += length;
        }
        Invariant.Holds(bytes == waiting.Size && waiting.Tickets.Count == waiting.Commands.Count);
        waiting.Bytes.CheckInvariants(bytes);
    }
}
