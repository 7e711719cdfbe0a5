namespace Quorate.Hosts.Tcp;

/// <summary>A bound socket with its accept loop.</summary>
internal abstract class SocketListener(Socket socket, ILogger log) : IListener
{
    private const int AcceptsPerTurn = 64;

    /// <summary>The delay after a failed accept, for example when the process has no file descriptor left.</summary>
    public static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(100);

    public IPEndPoint Local { get; } = (IPEndPoint)socket.LocalEndPoint!;

    public abstract Task Run();

    public void Dispose() => socket.Dispose();

    /// <summary>Passes on each new connection until the listener is disposed.</summary>
    protected async Task Accept(Action<Socket> admit)
    {
        for (var ready = 0; ;)
            try
            {
                var accepting = socket.AcceptAsync();
                // A new connection runs batches inline. So a series of them must not keep the thread that polls all sockets, and the
                // first must not run under the lock of the caller. A busy pool delays each yield, so a thread of it accepts several.
                if (accepting.IsCompleted && (ready++ % AcceptsPerTurn == 0 || !Thread.CurrentThread.IsThreadPoolThread))
                    await Task.Yield();
                admit(await accepting);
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
