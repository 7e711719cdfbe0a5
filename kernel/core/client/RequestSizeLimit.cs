namespace Quorate.Kernel.Clients;

/// <summary>Infers the servers' request size limit from lost connections.</summary>
/// <remarks>
/// A server closes the connection whenever a request exceeds its jute.maxbuffer, so retrying such a request never succeeds. If several
/// connections are lost while a large request is outstanding, and no request of that size is answered in between, the client rejects
/// further requests of that size locally. For setWatches2 it uses smaller frames instead, because watches can be split over several frames.
/// <para>An unreliable network has the same symptoms, so the inferred limit expires after a while.</para>
/// </remarks>
/// <param name="recordBytesMax">The longest record to send, in bytes, unless servers accept less.</param>
/// <param name="setWatchesBytesMax">The longest setWatches2 frame, in bytes, unless servers accept less.</param>
internal sealed class RequestSizeLimit(int recordBytesMax, int setWatchesBytesMax)
{
    /// <summary>A request body of up to this many bytes is assumed to be within every server's limit.</summary>
    private const int AlwaysAccepted = 1000;

    private const int LostConnectionsMax = 3;

    private int _longest;           // the size of the largest unanswered request on the connections counted in _lostConnections
    // connections lost with a large request in flight; reset when a request of at least _longest bytes is answered
    private int _lostConnections;
    private int _suspected;         // the smallest request size that servers appear to reject
    private Instant _suspectedUntil = new(long.MinValue);

    /// <summary>The longest setWatches2 frame, in bytes.</summary>
    public int SetWatchesBytesMax { get; private set; } = setWatchesBytesMax;

    /// <summary>Returns the size in bytes of the largest request body that the client may send at the given time.</summary>
    public int RecordBytesMaxAt(Instant now) => now < _suspectedUntil ? _suspected - 1 : recordBytesMax;

    /// <summary>Records that a request of this length was answered.</summary>
    public void Answered(int length)
    {
        if (length >= _longest)
            _longest = _lostConnections = 0;
    }

    /// <summary>Records a lost connection.</summary>
    /// <param name="length">The length of the longest unanswered request.</param>
    /// <param name="refusesUntil">If this loss triggers an inferred size limit, the instant at which that limit expires.</param>
    public void ConnectionLost(int length, Instant refusesUntil)
    {
        if (length <= AlwaysAccepted)
            return;
        _longest = Math.Max(_longest, length);
        if (++_lostConnections < LostConnectionsMax)
            return;
        _suspected = _longest;
        _suspectedUntil = refusesUntil;
        _longest = _lostConnections = 0;
    }

    /// <summary>
    /// Halves the setWatches2 frame size after a connection was lost while re-registering watches, in case a frame exceeded the server's
    /// limit.
    /// </summary>
    public void SetWatchesFailed() => SetWatchesBytesMax = Math.Min(SetWatchesBytesMax, Math.Max(AlwaysAccepted, SetWatchesBytesMax / 2));
}
