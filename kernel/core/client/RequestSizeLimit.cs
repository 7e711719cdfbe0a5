namespace Quorate.Kernel.Clients;

/// <summary>Detection of the largest request that servers accept.</summary>
/// <remarks>
/// A server closes the connection if a request exceeds its jute.maxbuffer, each time that the request is repeated. So if several
/// connections in a row are lost while a long request is outstanding, and no request of that length was ever answered, the client refuses
/// further requests of that length. For setWatches2 it uses shorter frames instead, because watches can be split over several frames.
/// <para>An unreliable network looks the same, so the client refuses them only for a while, and then tries again.</para>
/// </remarks>
/// <param name="recordBytesMax">The longest record to send, in bytes, unless servers accept less.</param>
/// <param name="setWatchesBytesMax">The longest setWatches2 frame, in bytes, unless servers accept less.</param>
internal sealed class RequestSizeLimit(int recordBytesMax, int setWatchesBytesMax)
{
    /// <summary>The length of records that every server accepts.</summary>
    private const int AlwaysAccepted = 1000;

    private const int LostConnectionsMax = 3;

    private int _longest;           // the longest record that was outstanding when one of these connections was lost
    private int _lostConnections;   // since a request of that length was last answered
    private int _suspected;         // the shortest record that servers seem to refuse
    private Instant _suspectedUntil = new(long.MinValue);

    /// <summary>The longest setWatches2 frame, in bytes.</summary>
    public int SetWatchesBytesMax { get; private set; } = setWatchesBytesMax;

    /// <summary>Returns the longest record to send, in bytes.</summary>
    public int RecordBytesMaxAt(Instant now) => now < _suspectedUntil ? _suspected - 1 : recordBytesMax;

    /// <summary>Records that a request of this length was answered.</summary>
    public void Answered(int length)
    {
        if (length >= _longest)
            _longest = _lostConnections = 0;
    }

    /// <summary>Records a lost connection.</summary>
    /// <param name="length">The length of the longest unanswered request.</param>
    /// <param name="refusesUntil">Until when to refuse that length, if this loss makes it suspect.</param>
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

    /// <summary>Records that the connection was lost before the watches were set again.</summary>
    public void SetWatchesFailed() => SetWatchesBytesMax = Math.Min(SetWatchesBytesMax, Math.Max(AlwaysAccepted, SetWatchesBytesMax / 2));
}
