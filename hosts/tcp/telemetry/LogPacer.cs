namespace Quorate.Hosts.Tcp;

/// <summary>
/// Applies backpressure to writes while the log is behind, so that no client can force audit lines to be dropped. Thread-safe.
/// </summary>
/// <remarks>A hold lasts a second, and is renewed only when the log makes progress. So a stalled log does not stop the server.</remarks>
/// <param name="bytesMax">The bytes of lines that may wait for a log that makes no progress.</param>
internal sealed class LogPacer(long bytesMax)
{
    /// <summary>The limit on in-flight write bytes when auditing. These writes still produce lines after a hold has begun.</summary>
    public const int UncommittedBytes = 256 << 10;

    private const int ProgressBytes = 256 << 10;

    private readonly Lock _gate = new();
    private long _waiting, _progress;
    private bool _isBehind;

    /// <summary>Holds writes for that many tenths of a second; 0 ends the hold. Null without an audit log.</summary>
    public Action<byte>? Hold { get; set; }

    /// <summary>Accounts for a line that is about to be queued. Returns false if it must be dropped.</summary>
    public bool TryAdd(int bytes)
    {
        lock (_gate)
        {
            // Allow more while the log is making progress: the lines of a single multi can exceed the usual limit.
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
