using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace Quorate.Cli.NameServer;

/// <summary>Resolves the host names that service instances have registered, using the system resolver, and caches the addresses.</summary>
/// <remarks>
/// Each name has at most one lookup in flight, and results are cached briefly, including failures. So clients cannot amplify queries to
/// upstream name servers, and a name that resolves through this server cannot cause an endless loop.
/// </remarks>
internal sealed class HostAddresses
{
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromSeconds(5), UnusedMax = TimeSpan.FromMinutes(10);

    /// <summary>How long callers wait, counted from the start of a lookup. After that they get the previous addresses.</summary>
    private static readonly TimeSpan LookupTimeout = TimeSpan.FromMilliseconds(400);

    private static readonly SemaphoreSlim Threads = new(32);

    private readonly Dictionary<string, Lookup> _lookups = new(StringComparer.OrdinalIgnoreCase);
    private long _sweptAt = Stopwatch.GetTimestamp();

    /// <summary>Returns the addresses of a host name; none if it has none, or if no name server has answered yet.</summary>
    /// <returns>The addresses, and the <see cref="Stopwatch"/> timestamp until which they stay the same.</returns>
    public async Task<(IPAddress[] Addresses, long ValidUntil)> Of(string host)
    {
        var lookup = Refresh(host);
        var left = LookupTimeout - lookup.Age;
        if (left > TimeSpan.Zero)
            await ((Task)lookup.Answer.WaitAsync(left)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var validUntil = lookup.Answer.IsCompleted ? lookup.BeganAt + (long)(RefreshInterval.TotalSeconds * Stopwatch.Frequency) : 0;
        return (lookup.Known, validUntil);
    }

    private Lookup Refresh(string host)
    {
        lock (_lookups)
        {
            var last = _lookups.GetValueOrDefault(host);
            if (last is not null && !last.IsOlderThan(RefreshInterval))
                return last;
            DropUnused();
            var former = last?.Known ?? [];
            return _lookups[host] = new(LookUp(host, former), former, Stopwatch.GetTimestamp());
        }
    }

    private void DropUnused()
    {
        if (Stopwatch.GetElapsedTime(_sweptAt) < UnusedMax)
            return;
        _sweptAt = Stopwatch.GetTimestamp();
        foreach (var (host, lookup) in _lookups)
            if (lookup.IsOlderThan(UnusedMax))
                _lookups.Remove(host);
    }

    private static async Task<IPAddress[]> LookUp(string host, IPAddress[] former)
    {
        await Threads.WaitAsync();
        try
        {
            // Use a dedicated thread. An unresponsive name server would otherwise block the pool threads that answer all queries.
            return await Task.Factory.StartNew(() => Resolve(host), default, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }
        catch (SocketException e)
        {
            // Keep stale addresses only on transient errors. If the name no longer exists, they may have been reassigned.
            return e.SocketErrorCode is SocketError.HostNotFound or SocketError.NoData ? [] : former;
        }
        finally
        {
            Threads.Release();
        }
    }

    private static IPAddress[] Resolve(string host)
    {
        var addresses = Array.FindAll(Dns.GetHostAddresses(host), static address => !address.IsIPv6LinkLocal);
        if (!host.Equals(Dns.GetHostName(), StringComparison.OrdinalIgnoreCase))
            return addresses;
        // For the local host name, .NET appends the addresses of all network interfaces, including container bridges that clients cannot
        // reach. So keep only the first address and the first IPv4 address.
        var firstIPv4 = addresses.Where(static address => address.AddressFamily == AddressFamily.InterNetwork).Take(1);
        return [.. addresses.Take(1).Union(firstIPv4)];
    }

    private sealed record Lookup(Task<IPAddress[]> Answer, IPAddress[] Former, long BeganAt)
    {
        public TimeSpan Age => Stopwatch.GetElapsedTime(BeganAt);

        public IPAddress[] Known => Answer.IsCompletedSuccessfully ? Answer.Result : Former;

        public bool IsOlderThan(TimeSpan span) => Answer.IsCompleted && Age >= span;
    }
}
