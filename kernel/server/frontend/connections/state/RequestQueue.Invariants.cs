namespace Quorate.Kernel.Frontend;

internal partial struct RequestQueue
{
    public readonly Ring<Request>.UncountedItems Uncounted => _requests.Uncounted;

    /// <summary>
    /// The number of entries that this connection should have in the pipeline's queue of ready reads, including stale ones.
    /// </summary>
    public readonly int ReadyPlaces => Ready + _withdrawnReads;

    public readonly ref readonly Request Peek(int index) => ref _requests.Peek(index);

    /// <summary>Checks the queue's counters by recomputing them from the queued requests.</summary>
    /// <param name="orderedPings">The unanswered pings whose pongs must precede later replies.</param>
    public readonly void CheckInvariants(int orderedPings)
    {
        Invariant.Holds(0 <= Ready && Ready <= Proposed && Proposed <= Count);
        Invariant.Holds(unchecked(Pings - _pongs) == orderedPings);
        Invariant.Holds(Ready == Proposed || Peek(Ready).Kind == RequestKind.Write);
        CheckProposed();

        var recordBytes = 0;
        for (var i = 0; i < Count; i++)
        {
            ref readonly var request = ref Peek(i);
            if (request.InBatch)
                Invariant.Holds(i < Ready);
            else if (request.Position == Request.Nowhere)
                Invariant.Holds(i < Proposed && request.Kind == RequestKind.Write);
            else
                recordBytes += request.Length;
        }
        Records.CheckInvariants(recordBytes);
    }

    private readonly void CheckProposed()
    {
        var reads = 0;
        var sequence = AppliedSequence;
        for (var i = 0; i < Proposed; i++)
        {
            ref readonly var request = ref Peek(i);
            if (request.Kind == RequestKind.Read)
            {
                reads++;
                continue;
            }
            Invariant.Holds(request.Kind == RequestKind.Write && i >= Ready);
            var awaitsEndOfChange = request.Op == OpCode.Reconfig && request.Number == AppliedSequence;
            Invariant.Holds(awaitsEndOfChange || request.Number == sequence + 1);
            sequence = request.Number;
        }
        Invariant.Holds(reads == AdmittedReads && sequence == LastSequence);
    }
}
