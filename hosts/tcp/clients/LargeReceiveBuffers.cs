namespace Quorate.Hosts.Tcp;

/// <summary>Rations large socket receive buffers. When none is free, a busy client takes an idle client's buffer. Thread-safe.</summary>
/// <remarks>
/// Shrinking a buffer can cause a retransmission, so an idle client keeps its buffer until another client needs it. A client whose TCP
/// segments are larger than jumbo frames would stay slow after a shrink, so it keeps its buffer permanently. Such clients are on the same
/// machine, and may hold at most three quarters of the buffers.
/// </remarks>
/// <param name="capacity">The number of sockets that may have a large buffer; at least 1.</param>
internal sealed class LargeReceiveBuffers(int capacity)
{
    /// <summary>
    /// A client counts as busy if it sends this many bytes within one <see cref="Period"/>. That is about as much as a small receive buffer
    /// lets through per round trip.
    /// </summary>
    public const int BusyBytes = SystemBuffers.SmallReceiveBytes / 2;

    /// <summary>
    /// The window over which a client's received bytes are counted. It is also the minimum time that a busy client keeps its large buffer.
    /// </summary>
    public static readonly TimeSpan Period = TimeSpan.FromSeconds(1);

    private readonly object _gate = new();
    // The sockets whose large buffer can be reclaimed, ordered by KeptUntil. Sockets that keep their buffer permanently are not included.
    private readonly LinkedList<Claim> _holders = [];
    private int _permanent;

    private bool IsFull => _holders.Count + _permanent == capacity;

    /// <summary>
    /// Records bytes that a client sent as part of a large request or a burst. Gives its socket a large receive buffer if one is free, or
    /// can be reclaimed from an idle client.
    /// </summary>
    public void Request(Claim claim, int receivedBytes, Instant now)
    {
        lock (_gate)
        {
            claim.Count(receivedBytes, now);
            if (!claim.IsGranted)
                GrantIfPossible(claim, now);
            else if (claim.IsBusy && !claim.IsPermanent)
                Renew(claim, now);
        }
    }

    /// <summary>Frees the buffer of a closed socket, if it has one.</summary>
    public void Release(Claim claim)
    {
        lock (_gate)
            if (claim.IsGranted)
                Remove(claim);
    }

    private void GrantIfPossible(Claim claim, Instant now)
    {
        if (claim.IsPermanent && _permanent == capacity - capacity / 4)
            return;
        if (IsFull && claim.IsBusy)
            ReclaimOldest(now);
        if (IsFull)
            return;
        claim.IsGranted = true;
        claim.Buffers.GrowReceiveBuffer();
        if (claim.IsPermanent)
            _permanent++;
        else
            Renew(claim, now);
    }

    private void ReclaimOldest(Instant now)
    {
        if (_holders.First?.Value is not { } oldest || now < oldest.KeptUntil)
            return;
        if (oldest.Buffers.TryShrinkReceiveBuffer())
            Remove(oldest);
        else
            // The buffer is still in use: its client is throttled, not idle. Move it to the back of the list, so that the next request
            // tries another socket.
            Renew(oldest, now);
    }

    private void Renew(Claim holder, Instant now)
    {
        holder.KeptUntil = now + Period;
        holder.Place.List?.Remove(holder.Place);
        _holders.AddLast(holder.Place);
    }

    private void Remove(Claim claim)
    {
        claim.IsGranted = false;
        if (claim.IsPermanent)
            _permanent--;
        else
            _holders.Remove(claim.Place);
    }

    /// <summary>
    /// One socket's recent traffic, and whether it holds a large receive buffer. Only <see cref="LargeReceiveBuffers"/> accesses this
    /// state, under its lock.
    /// </summary>
    internal sealed class Claim(SystemBuffers buffers)
    {
        private Instant _periodEnd = Instant.Origin;
        private long _periodBytes;

        public SystemBuffers Buffers { get; } = buffers;

        public bool IsPermanent { get; } = buffers.HasLargeSegments();

        public bool IsGranted { get; set; }

        public LinkedListNode<Claim> Place => field ??= new(this);

        public Instant KeptUntil { get; set; }

        public bool IsBusy => _periodBytes >= BusyBytes;

        public void Count(int bytes, Instant now)
        {
            if (now >= _periodEnd)
            {
                _periodEnd = now + Period;
                _periodBytes = 0;
            }
            _periodBytes += bytes;
        }
    }
}
