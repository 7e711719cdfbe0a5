namespace Quorate.Hosts.Tcp;

/// <summary>Lets writes wait while the log is behind, so that no client can push lines out of the audit log. Thread-safe.</summary>
/// <remarks>A hold lasts a second, and only progress of the log renews it. So a log that stands still does not stop the server.</remarks>
/// <param name="bytesMax">The bytes of lines that may wait for a log that makes no progress.</param>
internal sealed class LogPacer(long bytesMax)
{
    /// <summary>The bytes of writes that may be under way with an audit log. Their lines still come after a hold has begun.</summary>
    public const int UncommittedBytes = 256 << 10;

    private const int ProgressBytes = 256 << 10;

    private readonly Lock _gate = new();
    private long _waiting, _progress;
    private bool _isBehind;

    /// <summary>Holds writes for that many tenths of a second; 0 ends the hold. Null without an audit log.</summary>
    public Action<byte>? Hold { get; set; }

    /// <summary>Counts a line that is to wait. Returns false if it must be dropped.</summary>
    public bool TryAdd(int bytes)
    {
        lock (_gate)
        {
            // A single multi can have more lines than fit into the usual share.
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
