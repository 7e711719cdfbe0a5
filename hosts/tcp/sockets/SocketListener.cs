namespace Quorate.Hosts.Tcp;

/// <summary>The bound sockets of a port, each with its accept loop.</summary>
internal abstract class SocketListener(Socket[] sockets, ILogger log) : IListener
{
    private const int AcceptsPerTurn = 64;

    /// <summary>The delay after a failed accept, for example when the process has no file descriptor left.</summary>
    public static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(100);

    public IPEndPoint Local { get; } = (IPEndPoint)sockets[0].LocalEndPoint!;

    public virtual void Open() { }

    public abstract Task Run();

    public void Dispose() => Array.ForEach(sockets, static socket => socket.Dispose());

    /// <summary>Converts an IPv4-mapped endpoint, as a dual-stack socket reports it, back to IPv4.</summary>
    public static IPEndPoint Unmapped(EndPoint? end) =>
        end is IPEndPoint { Address.IsIPv4MappedToIPv6: true } mapped ? new(mapped.Address.MapToIPv4(), mapped.Port) : (IPEndPoint)end!;

    /// <summary>
    /// Returns the key by which connections are grouped per IP address for fair sharing of slots. The hash is randomized, so an attacker
    /// cannot force a collision.
    /// </summary>
    public static ulong KeyOf(IPAddress address) => (uint)HashCode.Combine(address);

    /// <summary>Starts to listen on the sockets, which were bound to <paramref name="address"/> and only reserved.</summary>
    protected void OpenReserved(ListenAddress address, int backlog)
    {
        try
        {
            Array.ForEach(sockets, socket => ReservedPort.Open(socket, backlog));
        }
        catch (SocketException e)
        {
            Dispose();
            throw address.Refusal(Local.Address, e);
        }
    }

    /// <summary>Accepts connections and passes each to <paramref name="admit"/>, until the listener is disposed.</summary>
    protected Task Accept(Action<Socket> admit) => Task.WhenAll(sockets.Select(socket => Accept(socket, admit)));

    /// <summary>
    /// Lets a subclass throttle accepts: the next one waits for the returned task. <paramref name="time"/> is how long the previous
    /// connection took to accept and admit.
    /// </summary>
    protected virtual Task Pace(TimeSpan time, bool wasBacklogEmpty) => Task.CompletedTask;

    protected void SetBacklog(int length)
    {
        try
        {
            Array.ForEach(sockets, socket => socket.Listen(length));
        }
        catch (Exception e) when (Transport.IsEnd(e))
        {
            // The port has been closed.
        }
    }

    private async Task Accept(Socket socket, Action<Socket> admit)
    {
        for (var ready = 0; ;)
            try
            {
                var begun = SystemClock.Instant();
                var accepting = socket.AcceptAsync();
                var wasReady = accepting.IsCompleted;
                // Admitting a connection can run kernel batches on this thread. So yield if the accept completed synchronously: a burst of
                // accepts must not occupy the socket polling thread, and the first accept must not run under the caller's lock. Yielding is
                // slow when the thread pool is busy, so a pool thread yields only once every AcceptsPerTurn accepts.
                if (wasReady && (ready++ % AcceptsPerTurn == 0 || !Thread.CurrentThread.IsThreadPoolThread))
                    await Task.Yield();
                var accepted = await accepting;
                if (!wasReady)
                    begun = SystemClock.Instant();
                admit(accepted);
                await Pace(SystemClock.Instant() - begun, wasBacklogEmpty: !wasReady);
            }
            catch (SocketException e) when (e.SocketErrorCode is not (SocketError.OperationAborted or SocketError.NotSocket))
            {
                HostLog.AcceptFailed(log, Local.ToString(), e.Message);
                await Task.Delay(RetryDelay);
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                return;
            }
    }
}
