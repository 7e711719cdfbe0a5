namespace Quorate.Hosts.Tcp;

/// <summary>
/// Pauses client writes while the log output has a backlog, so that no client can force audit lines to be dropped. Thread-safe.
/// </summary>
/// <remarks>
/// A pause lasts one second, and is renewed only while the backlog is draining. So a stalled log output does not stop the server.
/// </remarks>
/// <param name="bytesMax">How many bytes of lines may be queued for a stalled log output before lines are dropped.</param>
internal sealed class LogPacer(long bytesMax)
{
    /// <summary>
    /// The limit on uncommitted write bytes while auditing is on. It is small because writes already in flight still produce audit lines
    /// after new writes have been paused.
    /// </summary>
    public const int UncommittedBytes = 256 << 10;

    private const int ProgressBytes = 256 << 10;

    private readonly Lock _gate = new();
    private long _waiting, _progress;
    private bool _isBehind;

    /// <summary>
    /// A callback that pauses client writes for the given number of tenths of a second; 0 resumes them. Null if auditing is off.
    /// </summary>
    public Action<byte>? Hold { get; set; }

    /// <summary>Accounts for a line that is about to be queued. Returns false if it must be dropped.</summary>
    public bool TryAdd(int bytes)
    {
        lock (_gate)
        {
            // Allow a larger backlog while it is draining, because the audit lines of a single multi request can exceed the usual limit.
            if (_waiting > (_progress >= ProgressBytes ? 4 * bytesMax : bytesMax))
                return false;
            if ((_waiting += bytes) > bytesMax / 16 && !_isBehind && Hold is not null)
                Set(isBehind: true);
            return true;
        }
    }

    /// <summary>Counts lines that have left the queue.</summary>
    public void Remove(int bytes)
    {
        lock (_gate)
        {
            var before = _progress;
            _waiting = _waiting - bytes;
            _progress = _isBehind ? _progress + bytes : 0;
            if (_isBehind && (_waiting <= bytesMax / 32 || _progress / ProgressBytes > before / ProgressBytes))
                Set(isBehind: _waiting > bytesMax / 32);
        }
    }

    private void Set(bool isBehind) => Hold!((_isBehind = isBehind) ? (byte)10 : default);
}
