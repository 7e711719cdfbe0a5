using System.Net;
using System.Net.Sockets;

namespace Quorate.Tests.Support;

/// <summary>
/// Allocates ports for test servers. A port stays unbound between being chosen and the start of its server, so a concurrent test process
/// could choose it too. To prevent that, each process reserves whole blocks of ports, by listening on the first port of each block until it
/// exits.
/// </summary>
internal static class ReservedPorts
{
    /// <summary>The reservable ports lie below the OS's ephemeral range, so that no outgoing connection can take one of them.</summary>
    private const int First = 20_000, Blocks = 120, BlockLength = 100;

    /// <summary>
    /// The most port blocks that one test process reserves. After that it reuses its own blocks, so that some remain for other test
    /// processes.
    /// </summary>
    private const int OwnBlocksMax = 50;

    private static readonly Lock Gate = new();
    private static readonly Queue<Socket> OwnBlocks = [];
    private static int _next, _end;

    /// <summary>Finds <paramref name="count"/> consecutive free ports, and returns the first.</summary>
    public static int Take(int count)
    {
        lock (Gate)
        {
            while (true)
            {
                if (_next + count > _end)
                    BeginBlock();
                var first = _next;
                _next += count;
                if (Enumerable.Range(first, count).All(IsFree))
                    return first;
            }
        }
    }

    private static void BeginBlock()
    {
        var reservation = OwnBlocks.Count < OwnBlocksMax ? Reserve() : OwnBlocks.Dequeue();
        OwnBlocks.Enqueue(reservation);
        var start = ((IPEndPoint)reservation.LocalEndPoint!).Port;
        _next = start + 1;
        _end = start + BlockLength;
    }

    private static Socket Reserve()
    {
        foreach (var block in Enumerable.Range(0, Blocks).Shuffle())
        {
            var socket = NewSocket();
            try
            {
                socket.Bind(new IPEndPoint(IPAddress.Loopback, First + (block * BlockLength)));
                socket.Listen();
                return socket;
            }
            catch (SocketException)
            {
                socket.Dispose();
            }
        }
        throw new InvalidOperationException($"Other programs have reserved all blocks of ports from {First} on.");
    }

    private static bool IsFree(int port)
    {
        using var socket = NewSocket();
        try
        {
            socket.Bind(new IPEndPoint(IPAddress.Loopback, port));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private static Socket NewSocket() => new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
}
