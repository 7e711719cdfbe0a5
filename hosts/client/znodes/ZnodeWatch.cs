using System.Threading.Channels;

namespace Quorate;

/// <summary>
/// Represents a persistent watch, which reports every change to a znode and its child list, or to an entire subtree. The watch survives a
/// reconnect, but changes made while disconnected are not reported. Reread the znodes, or use <see cref="TreeCache"/>, which does so
/// automatically.
/// </summary>
/// <remarks>
/// Consume the watch with <c>await foreach</c>, one consumer at a time. The enumeration completes when the watch is disposed. It throws
/// <see cref="SessionExpiredException"/> if the session expires or is closed, and <see cref="TooManyRequestsException"/> if more than
/// <see cref="QuorateOptions.MaxQueuedEvents"/> events are queued; reread the znodes if that happens. No further events are reported
/// after <see cref="QuorateSession.RemoveWatchesAsync"/>.
/// </remarks>
public sealed class ZnodeWatch : IAsyncEnumerable<ZnodeEvent>, IAsyncDisposable
{
    private readonly QuorateSession _session;
    private readonly Channel<ZnodeEvent> _events = Channel.CreateUnbounded<ZnodeEvent>();
    private readonly int _eventsMax;

    internal ZnodeWatch(QuorateSession session, string path, string absolute, bool isRecursive, int eventsMax) =>
        (_session, Path, Absolute, IsRecursive, _eventsMax) = (session, path, absolute, isRecursive, eventsMax);

    /// <summary>Gets the path of the znode.</summary>
    public string Path { get; }

    /// <summary>The path of the znode, with the chroot.</summary>
    internal string Absolute { get; }

    /// <summary>
    /// Gets a value indicating whether the znode's descendants are also watched. A recursive watch reports changes to the children
    /// themselves instead of child list changes.
    /// </summary>
    public bool IsRecursive { get; }

    /// <summary>An event that tells the reader that the client has reconnected. Some servers do not report what was missed.</summary>
    internal static ZnodeEvent Resumption => default;

    /// <summary>Whether the reader wants <see cref="Resumption"/> events.</summary>
    internal bool ReportsResumption { get; set; }

    /// <summary>Whether the watch has ended, and all its events have been read.</summary>
    internal bool HasEnded => _events.Reader.Completion.IsCompleted;

    /// <inheritdoc/>
    public async IAsyncEnumerator<ZnodeEvent> GetAsyncEnumerator(CancellationToken cancellationToken = default)
    {
        while (await _events.Reader.WaitToReadAsync(cancellationToken).ConfigureAwait(IsSimulated))
            while (_events.Reader.TryRead(out var next))
                yield return next;
    }

    /// <summary>Reads the next event if one is available.</summary>
    public bool TryRead(out ZnodeEvent next) => _events.Reader.TryRead(out next);

    /// <summary>Removes the watch. Events that are already queued can still be read.</summary>
    public async ValueTask DisposeAsync()
    {
        _events.Writer.TryComplete();
        await _session.RemoveAsync(this).ConfigureAwait(IsSimulated);
    }

    internal ValueTask<bool> WaitToReadAsync(CancellationToken cancellationToken) => _events.Reader.WaitToReadAsync(cancellationToken);

    internal void AddEvent(ZnodeEvent what)
    {
        if (_events.Reader.Count >= _eventsMax)
            _events.Writer.TryComplete(new TooManyRequestsException(
                OpCode.AddWatch, Path, $"the watch's consumer is {_eventsMax} events behind (QuorateOptions.MaxQueuedEvents)"));
        else
            _events.Writer.TryWrite(what);
    }

    internal void End(Exception? reason) => _events.Writer.TryComplete(reason);
}

/// <summary>Represents a value that was read, along with a task that completes when it next changes.</summary>
/// <typeparam name="T">The type of the value.</typeparam>
/// <param name="Value">The value.</param>
/// <param name="Changed">
/// A task that completes on the first change after <paramref name="Value"/> was read. It faults if the session expires or is closed.
/// </param>
public readonly record struct Watched<T>(T Value, Task<ZnodeEvent> Changed);
