using System.Net.Sockets;
using System.Runtime.CompilerServices;

namespace Quorate;

/// <summary>
/// Tracks the connections that a <see cref="SocketsHttpHandler"/> has open to service instances, and applies each request's <c>Rules</c>
/// when the handler opens a new one.
/// </summary>
internal sealed class OpenConnections(Func<SocketsHttpConnectionContext, CancellationToken, ValueTask<Stream>> connect)
{
    public static readonly HttpRequestOptionsKey<Rules> Key = new("Quorate.ConnectionRules");

    /// <summary>
    /// How long a request waits for an existing connection to become free, when its target is a suspect instance to which no new connection
    /// may be opened.
    /// </summary>
    private static readonly TimeSpan BusyWait = TimeSpan.FromMilliseconds(250);

    private static readonly ConditionalWeakTable<SocketsHttpHandler, OpenConnections> Watched = [];

    private readonly Lock _gate = new();
    private readonly Dictionary<(string Host, int Port), List<Stream>> _streams = [];
    private int _addsUntilSweep;

    /// <param name="IsForbidden">Returns true if no new connection may be opened to the given address.</param>
    /// <param name="Timeout">The connect timeout.</param>
    public sealed record Rules(Func<(string Host, int Port), bool> IsForbidden, TimeSpan Timeout);

    /// <summary>
    /// Starts tracking a handler's connections. Returns null if it is not a SocketsHttpHandler, or has already sent requests.
    /// </summary>
    public static OpenConnections? Of(HttpMessageHandler primary)
    {
        try
        {
            return primary is not SocketsHttpHandler sockets ? null : Watched.GetValue(sockets, static handler =>
            {
                var connections = new OpenConnections(handler.ConnectCallback ?? ConnectTcp);
                handler.ConnectCallback = connections.Connect;
                return connections;
            });
        }
        catch (InvalidOperationException)
        {
            return null;
        }
    }

    public static (string Host, int Port) AddressOf(Uri uri) => (uri.IdnHost.Trim('[', ']'), uri.Port);

    public static bool WasForbidden(Exception problem) =>
        problem is HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError, InnerException: UnauthorizedAccessException };

    public bool Reach(Uri endpoint)
    {
        lock (_gate)
            return _streams.TryGetValue(AddressOf(endpoint), out var streams) && streams.Exists(static stream => stream.CanRead);
    }

    private void Add((string Host, int Port) address, Stream stream)
    {
        lock (_gate)
        {
            if (--_addsUntilSweep < 0)
                Sweep();
            _streams.TryAdd(address, []);
            _streams[address].Add(stream);
        }
    }

    /// <summary>Forgets the closed connections. The next sweep waits for as many new ones as are open, which amortizes its cost.</summary>
    private void Sweep()
    {
        _addsUntilSweep = 0;
        foreach (var (address, streams) in _streams)
        {
            streams.RemoveAll(static stream => !stream.CanRead);
            _addsUntilSweep += streams.Count;
            if (streams.Count == 0)
                _streams.Remove(address);
        }
    }

    private static async ValueTask<Stream> ConnectTcp(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(context.DnsEndPoint, cancellationToken).ConfigureAwait(false);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private async ValueTask<Stream> Connect(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        if (!context.InitialRequestMessage.Options.TryGetValue(Key, out var rules))
            return await connect(context, cancellationToken).ConfigureAwait(false);
        var address = (context.DnsEndPoint.Host.Trim('[', ']'), context.DnsEndPoint.Port);
        if (rules.IsForbidden(address))
        {
            // Wait before failing, to give the pool a chance to assign the request to an existing connection that becomes free.
            await Task.Delay(BusyWait, cancellationToken).ConfigureAwait(false);
            throw new UnauthorizedAccessException($"Not opening a new connection to the suspect instance at {address}.");
        }
        using var late = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        late.CancelAfter(rules.Timeout);
        try
        {
            var stream = await connect(context, late.Token).ConfigureAwait(false);
            Add(address, stream);
            return stream;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new SocketException((int)SocketError.TimedOut);
        }
    }
}
