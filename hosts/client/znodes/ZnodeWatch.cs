using System.Threading.Channels;

namespace Quorate;

/// <summary>
/// A persistent watch: reports every change to a znode and its list of children, or to everything at and below it. The watch continues
/// after a reconnect. Changes during the reconnect are not reported: read the znodes again, or use <see cref="TreeCache"/>, which does.
/// </summary>
/// <remarks>
/// Read it with <c>await foreach</c>, by one reader at a time. It ends when it is disposed. It ends with
/// <see cref="SessionExpiredException"/> when the session ends, and with <see cref="TooManyRequestsException"/> when more than
/// <see cref="ZooClientOptions.MaxQueuedEvents"/> events are queued; then read the znodes again. After
/// <see cref="ZooClient.RemoveWatchesAsync"/> it reports no more events.
/// </remarks>
public sealed class ZnodeWatch : IAsyncEnumerable<ZnodeEvent>, IAsyncDisposable
{
    private readonly ZooClient _client;
    private readonly Channel<ZnodeEvent> _events = Channel.CreateUnbounded<ZnodeEvent>();
    private readonly int _eventsMax;

    internal ZnodeWatch(ZooClient client, string path, string absolute, bool isRecursive, int eventsMax) =>
        (_client, Path, Absolute, IsRecursive, _eventsMax) = (client, path, absolute, isRecursive, eventsMax);

    /// <summary>The path of the znode.</summary>
    public string Path { get; }

    /// <summary>The path of the znode, with the chroot.</summary>
    internal string Absolute { get; }

    /// <summary>
    /// Whether everything below the znode is watched as well. If so, changes of lists of children are not reported, since the changes of
    /// the children are.
    /// </summary>
    public bool IsRecursive { get; }

    /// <summary>An event that tells the reader that the client has reconnected. Some servers do not report what was missed.</summary>
    internal static ZnodeEvent Resumption => default;

    /// <summary>Whether the reader wants <see cref="Resumption"/> events.</summary>
    internal bool ReportsResumption { get; set; }

    /// <inheritdoc/>
    public async IAsyncEnumerator<ZnodeEvent> GetAsyncEnumerator(CancellationToken cancellationToken = default)
    {
        while (await _events.Reader.WaitToReadAsync(cancellationToken).ConfigureAwait(IsSimulated))
            while (_events.Reader.TryRead(out var next))
                yield return next;
    }

    /// <summary>Takes the next event, if there is one.</summary>
    public bool TryRead(out ZnodeEvent next) => _events.Reader.TryRead(out next);

    /// <summary>Removes the watch. Events that are queued can still be read.</summary>
    public async ValueTask DisposeAsync()
    {
        _events.Writer.TryComplete();
        await _client.RemoveAsync(this).ConfigureAwait(IsSimulated);
    }

    internal ValueTask<bool> WaitToReadAsync(CancellationToken cancellationToken) => _events.Reader.WaitToReadAsync(cancellationToken);

    internal void AddEvent(ZnodeEvent what)
    {
        if (_events.Reader.Count >= _eventsMax)
            _events.Writer.TryComplete(new TooManyRequestsException(
                OpCode.AddWatch, Path, $"the reader of the watch is {_eventsMax} events behind (ZooClientOptions.MaxQueuedEvents)"));
        else
            _events.Writer.TryWrite(what);
    }

    internal void End(Exception? reason) => _events.Writer.TryComplete(reason);
}

/// <summary>A value that was read, with a task for its first change.</summary>
/// <typeparam name="T">The type of the value.</typeparam>
/// <param name="Value">The value.</param>
/// <param name="Changed">Completes with the first change after <paramref name="Value"/> was read. Fails when the session ends.</param>
public readonly record struct Watched<T>(T Value, Task<ZnodeEvent> Changed);
