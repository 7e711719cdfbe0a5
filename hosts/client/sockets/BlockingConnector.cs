using System.Net.Sockets;
using Quorate.Hosts;

namespace Quorate;

/// <summary>Opens connections as <see cref="HostConnector"/> does, but on the thread of its caller, without the thread pool.</summary>
internal sealed class BlockingConnector
{
    /// <summary>
    /// When each endpoint was last tried. The most recent one is tried last, because a frozen server still accepts TCP connections.
    /// </summary>
    private readonly ConcurrentDictionary<IPEndPoint, long> _tried = new();

    /// <summary>Returns the first connection that one of the server's addresses accepts.</summary>
    /// <exception cref="SocketException">The name has no address, or the last attempt has failed.</exception>
    public Socket Connect(ServerAddress server, CancellationToken cancel)
    {
        var untried = new Queue<IPEndPoint>(HostConnector.ResolveBlocking(server.Host, cancel)
            .Select(address => new IPEndPoint(address, server.Port)).OrderBy(endpoint => _tried.GetValueOrDefault(endpoint)));
        var attempts = new List<Socket>();
        try
        {
            while (true)
                try
                {
                    cancel.ThrowIfCancellationRequested();
                    if (untried.TryDequeue(out var endpoint))
                        attempts.Add(Begin(endpoint));
                    if (TakeConnected(attempts) is { } connected)
                        return connected;
                }
                catch (SocketException) when (attempts.Count + untried.Count > 0)
                {
                    // Another address may accept.
                }
        }
        finally
        {
            attempts.ForEach(static loser => loser.Dispose());
        }
    }

    private Socket Begin(IPEndPoint endpoint)
    {
        _tried[endpoint] = Stopwatch.GetTimestamp();
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true, Blocking = false };
        try
        {
            socket.Connect(endpoint);
        }
        catch (SocketException pending) when (pending.SocketErrorCode is SocketError.WouldBlock or SocketError.InProgress)
        {
            // The socket becomes writable when it is connected.
        }
        catch
        {
            socket.Dispose();
            throw;
        }
        return socket;
    }

    /// <summary>
    /// Waits briefly for a connection attempt to complete, and removes it from the list. Returns null if all are still pending.
    /// </summary>
    /// <exception cref="SocketException">The attempt has failed.</exception>
    private static Socket? TakeConnected(List<Socket> attempts)
    {
        List<Socket> writable = [.. attempts], failed = [.. attempts];
        Socket.Select(null, writable, failed, HostConnector.AttemptDelay);
        if (writable.Concat(failed).FirstOrDefault() is not { } ended)
            return null;
        var error = (int)ended.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.Error)!;
        attempts.Remove(ended);
        if (error == 0)
            return ended;
        ended.Dispose();
        throw new SocketException(error);
    }
}
