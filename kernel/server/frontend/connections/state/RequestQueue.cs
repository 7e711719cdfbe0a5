using System.Runtime.CompilerServices;
using Quorate.Kernel.Wire;

namespace Quorate.Kernel.Frontend;

/// <summary>The unanswered requests of a connection in the <see cref="Pipeline"/>, oldest first.</summary>
/// <remarks>Pings, auth and sasl packets are never in this queue.</remarks>
internal partial struct RequestQueue()
{
    private readonly Ring<Request> _requests = new(int.MaxValue);
    // Reads that went back to waiting for memory after they were ready. Each left a stale entry in the pipeline's ready queue.
    private int _withdrawnReads;
    private int _pongs;

    /// <summary>The number of reads at the head of the queue that are ready to be answered.</summary>
    public int Ready { get; private set; }

    /// <summary>
    /// The number of requests at the head of the queue that are in progress: writes that were proposed, and reads that flow control has
    /// admitted.
    /// </summary>
    public int Proposed { get; private set; }

    /// <summary>The number of reads among <see cref="Proposed"/>.</summary>
    public int AdmittedReads { get; private set; }

    /// <summary>The encoded bodies of the requests that could not be served immediately.</summary>
    public ByteQueue Records { get; private set; } = new();

    /// <summary>The sequence number of the last write proposed for this connection.</summary>
    public ulong LastSequence { get; private set; }

    /// <summary>The sequence number of the last write that was applied.</summary>
    public ulong AppliedSequence { get; private set; }

    /// <summary>Counts the received pings that must be answered before any later request. The counter may wrap around.</summary>
    public int Pings { get; private set; }

    public readonly int Count => _requests.Count;

    /// <summary>The memory of the requests and their records, in bytes.</summary>
    public readonly long BufferBytes => Records.Capacity + (long)_requests.Capacity * Unsafe.SizeOf<Request>();

    /// <summary>
    /// Whether a closeSession has been proposed. If so, no earlier request can still be waiting for a ReadIndex confirmation.
    /// </summary>
    public readonly bool HasProposedClose => Proposed > 0 && _requests[Proposed - 1].Op == OpCode.CloseSession;

    /// <summary>
    /// Whether the last proposal is an unanswered reconfig. Later requests must wait, or they could overtake it: the leader may delay a
    /// reconfig, and its reply is sent only once the whole membership change completes.
    /// </summary>
    public readonly bool IsChangingMembers => Proposed > 0 && _requests[Proposed - 1] is { Kind: RequestKind.Write, Op: OpCode.Reconfig };

    public readonly ref Request this[int index] => ref _requests[index];

    public readonly ref Request Enqueue(in Request request) => ref _requests.Enqueue(request);

    public void CountPing() => Pings = unchecked(Pings + 1);

    public void CountPong() => _pongs = unchecked(_pongs + 1);

    /// <summary>Returns whether the given request must still wait for the reply to a ping that arrived before it.</summary>
    public readonly bool AwaitsPong(in Request request) => unchecked(request.PingsBefore - _pongs) > 0;

    /// <summary>Removes the oldest request after its reply has been sent.</summary>
    public Request Dequeue()
    {
        var request = _requests.Dequeue();
        Proposed = Math.Max(0, Proposed - 1);
        if (request.Kind == RequestKind.Read)
            AdmittedReads--;
        Invariant.Holds(AdmittedReads >= 0);
        return request;
    }

    /// <summary>Adds the next request to the <see cref="Proposed"/> requests.</summary>
    public void MarkProposed() => Proposed++;

    /// <summary>Assigns the sequence number of the next write.</summary>
    public ulong TakeSequence() => ++LastSequence;

    public void MarkApplied(ulong sequence) => AppliedSequence = sequence;

    /// <summary>Admits the next request, which is a read.</summary>
    public void AdmitRead()
    {
        Proposed++;
        AdmittedReads++;
    }

    /// <summary>Adds the next admitted read to the <see cref="Ready"/> reads.</summary>
    public void MarkReady() => Ready++;

    /// <summary>Records that the oldest ready read has been answered.</summary>
    public void ReadAnswered()
    {
        Invariant.Holds(Ready > 0);
        Ready--;
    }

    /// <summary>
    /// Puts all admitted reads back to waiting. The caller has already removed the oldest one from the pipeline's ready queue; the others
    /// leave stale entries there.
    /// </summary>
    public void WithdrawReads()
    {
        _withdrawnReads = Ready - 1;
        Ready = 0;
        Proposed = 0;
        AdmittedReads = 0;
    }

    /// <summary>
    /// Returns true if the connection's next entry in the pipeline's ready queue is stale because of <c>WithdrawReads</c>, and counts it as
    /// skipped.
    /// </summary>
    public bool TrySkipWithdrawnRead()
    {
        if (_withdrawnReads <= 0)
            return false;
        _withdrawnReads--;
        return true;
    }

    /// <summary>
    /// Makes the syncs and reads that are waiting for confirmation round <paramref name="from"/> wait for round <paramref name="to"/>
    /// instead.
    /// </summary>
    public readonly void ChangeRound(ulong from, ulong to)
    {
        for (var i = 0; i < _requests.Count; i++)
        {
            ref var request = ref _requests[i];
            if (request.Kind != RequestKind.Write && request.Number == from)
                request.Number = to;
        }
    }

    public void ReplaceRecords(ByteQueue records) => Records = records;

    /// <summary>Releases unused capacity.</summary>
    public readonly void Trim()
    {
        Records.Trim();
        _requests.Trim();
    }
}
