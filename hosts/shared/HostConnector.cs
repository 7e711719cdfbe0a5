using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace Quorate.Hosts;

/// <summary>Opens TCP connections to hosts. It resolves the name as a separate step, and tries all its addresses (RFC 8305).</summary>
internal static class HostConnector
{
    /// <summary>The prefix of the error message for a DNS lookup that got no response.</summary>
    public const string NoNameServer = "no name server responded";

    /// <summary>
    /// This delay has two uses: how long to wait for DNS before falling back to cached addresses, and how long to wait for a connection
    /// attempt before also trying the next address.
    /// </summary>
    public static readonly TimeSpan AttemptDelay = TimeSpan.FromMilliseconds(250);

    private static readonly ConcurrentDictionary<string, IPAddress[]> Former = new(StringComparer.OrdinalIgnoreCase);
    private static readonly ConcurrentDictionary<string, CachedLookup<IPAddress[]>> Names = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>Connects a new socket to one endpoint.</summary>
    public delegate ValueTask SocketConnect(Socket socket, IPEndPoint endpoint, CancellationToken cancel);

    /// <summary>Returns the first connection that one of the host's addresses accepts.</summary>
    /// <param name="host">A name or an IP address.</param>
    /// <param name="port">The port.</param>
    /// <param name="timeout">How long the last address may take to accept. The time to resolve the name does not count.</param>
    /// <param name="tried">
    /// When the caller last tried each endpoint, or null. The most recent one is tried last, because a frozen server still accepts TCP
    /// connections.
    /// </param>
    /// <param name="cancel">Ends the attempt.</param>
    /// <param name="connect">Replaces the <c>ConnectAsync</c> of each socket, unless it is null.</param>
    /// <exception cref="SocketException">The name has no address, or the last attempt has failed.</exception>
    /// <exception cref="OperationCanceledException">No address has answered in time, or the caller has cancelled.</exception>
    public static async Task<Socket> Connect(
        string host, int port, TimeSpan timeout, ConcurrentDictionary<IPEndPoint, long>? tried, CancellationToken cancel,
        SocketConnect? connect = null)
    {
        var untried = new Queue<IPEndPoint>((await Resolve(host, cancel).ConfigureAwait(false))
            .Select(address => new IPEndPoint(address, port)).OrderBy(endpoint => tried?.GetValueOrDefault(endpoint)));
        var attempts = new List<Task<Socket>>();
        using var race = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        try
        {
            while (true)
            {
                if (untried.TryDequeue(out var endpoint))
                {
                    tried?[endpoint] = TimeProvider.System.GetTimestamp();
                    race.CancelAfter(timeout);
                    attempts.Add(Attempt(endpoint, connect, race.Token));
                }
                var first = Task.WhenAny(attempts);
                if (untried.Count > 0 && await Task.WhenAny(first, Task.Delay(AttemptDelay, cancel)).ConfigureAwait(false) != first)
                    continue;
                var ended = await first.ConfigureAwait(false);
                attempts.Remove(ended);
                if (ended is { Exception: null, IsCanceled: false } || attempts.Count + untried.Count == 0)
                    return await ended.ConfigureAwait(false);
            }
        }
        finally
        {
            foreach (var loser in attempts)
                _ = loser.ContinueWith(Discard, TaskScheduler.Default);
            await race.CancelAsync().ConfigureAwait(false);
        }
    }

    /// <summary>A ConnectCallback for HTTP clients, which would otherwise block on DNS on a socket I/O thread.</summary>
    public static async ValueTask<Stream> Connect(SocketsHttpConnectionContext to, CancellationToken cancel) => new NetworkStream(
        await Connect(to.DnsEndPoint.Host, to.DnsEndPoint.Port, TimeSpan.FromSeconds(5), null, cancel).ConfigureAwait(false), true);

    /// <summary>Returns a name's last known addresses, even if it no longer resolves. They may have been reassigned since.</summary>
    public static IPAddress[] FormerAddresses(string host) => Former.GetValueOrDefault(host, []);

    /// <summary>
    /// Starts resolving a name in the background, and returns whether it has ever resolved. Errors are left for the connection attempt to
    /// report.
    /// </summary>
    public static bool Prefetch(string host)
    {
        _ = Resolve(host, CancellationToken.None).ContinueWith(static lookup => lookup.Exception, TaskScheduler.Default);
        return IPAddress.TryParse(host, out _) || Former.ContainsKey(host);
    }

    /// <summary>Resolves a name synchronously. Works even during thread pool starvation.</summary>
    /// <exception cref="SocketException">The name has no address.</exception>
    public static IEnumerable<IPAddress> ResolveBlocking(string host, CancellationToken cancel)
    {
        var lookup = Resolve(host, cancel);
        _ = lookup.ContinueWith(static lookup => lookup.Exception, TaskScheduler.Default);
        // The lookup task cannot complete while the thread pool is starved. So also poll Former, the cache of last known addresses, which
        // the dedicated lookup thread updates directly.
        while (Task.WaitAny([lookup], (int)AttemptDelay.TotalMilliseconds, cancel) < 0)
        {
            var hasNoAddress = Names[host].Last is [];
            if (!hasNoAddress && Former.TryGetValue(host, out var former))
                return InOrder(former);
        }
        return lookup.GetAwaiter().GetResult();
    }

    /// <summary>
    /// Runs a call on a dedicated thread, so that an unresponsive name server or a hung disk does not block the thread pool.
    /// </summary>
    public static Task<T> OnOwnThread<T>(Func<T> call) => Task.Factory.StartNew(
        call, default, TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously, TaskScheduler.Default);

    private static async Task<IEnumerable<IPAddress>> Resolve(string host, CancellationToken cancel)
    {
        if (IPAddress.TryParse(host, out var literal))
            return [literal];
        var lookup = Names.GetOrAdd(host, static name => new(() => OnOwnThread(() => AddressesOf(name)), AttemptDelay));
        return InOrder(await lookup.Get(TimeSpan.Zero, cancel).ConfigureAwait(false));
    }

    /// <summary>
    /// Orders the addresses for connecting, starting with the address family of the resolver's first result. Addresses within a family are
    /// shuffled to spread the load, because they may belong to different servers.
    /// </summary>
    private static IEnumerable<IPAddress> InOrder(IPAddress[] all) => all is [var preferred, ..]
        ? all.Shuffle().OrderBy(address => address.AddressFamily != preferred.AddressFamily)
        : throw new SocketException((int)SocketError.HostNotFound);

    private static IPAddress[] AddressesOf(string name)
    {
        try
        {
            return Former[name] = Dns.GetHostAddresses(name);
        }
        catch (SocketException e) when (e.SocketErrorCode is SocketError.HostNotFound or SocketError.NoData)
        {
            // Return an empty result instead of throwing, so that it replaces the cached addresses. They may now belong to another host.
            return [];
        }
        catch (SocketException e) when (e.SocketErrorCode is SocketError.TryAgain)
        {
            // Replace the operating system's message, "Resource temporarily unavailable", which does not mention DNS.
            throw new SocketException((int)SocketError.TryAgain, $"{NoNameServer} for {name}");
        }
    }

    private static async Task<Socket> Attempt(IPEndPoint endpoint, SocketConnect? connect, CancellationToken cancel)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            var connecting = connect is null ? socket.ConnectAsync(endpoint, cancel) : connect(socket, endpoint, cancel);
            await connecting.ConfigureAwait(false);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private static void Discard(Task<Socket> attempt)
    {
        if (attempt is { Exception: null, IsCanceled: false })
            attempt.Result.Dispose();
    }
}
