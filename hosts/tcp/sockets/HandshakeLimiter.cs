using System.Net.Sockets;

namespace Quorate.Hosts.Tcp;

/// <summary>A handshake that is counted.</summary>
/// <param name="Socket">The connection.</param>
/// <param name="Since">When the handshake began.</param>
internal sealed record HandshakeSlot(Socket Socket, Instant Since)
{
    /// <summary>Whether the handshake was ended to make room for another.</summary>
    public bool IsEvicted { get; set; }
}

/// <summary>Limits the number of concurrent handshakes on a port, since each costs memory and CPU time.</summary>
/// <remarks>At the limit, the oldest handshake is ended if it has taken too long, so that a slow peer does not block others.</remarks>
/// <param name="max">The largest number of handshakes.</param>
/// <param name="timeoutWhenFull">The timeout of a handshake while others wait.</param>
internal sealed class HandshakeLimiter(int max, TimeSpan timeoutWhenFull)
{
    private readonly object _gate = new();
    private readonly LinkedList<HandshakeSlot> _underWay = [];

    /// <summary>Counts a new handshake. Returns null if there are too many.</summary>
    public HandshakeSlot? Begin(Socket socket)
    {
        Socket? stalled = null;
        var turn = new HandshakeSlot(socket, SystemClock.Instant());
        lock (_gate)
        {
            if (_underWay.Count >= max)
            {
                var oldest = _underWay.First!.Value;
                if (turn.Since - oldest.Since < timeoutWhenFull)
                    return null;
                (stalled, oldest.IsEvicted) = (oldest.Socket, true);
                _underWay.RemoveFirst();
            }
            _underWay.AddLast(turn);
        }
        stalled?.Dispose();
        return turn;
    }

    /// <summary>Removes a handshake from the count; does nothing if it was not counted.</summary>
    public void End(HandshakeSlot? turn)
    {
        if (turn is null)
            return;
        lock (_gate)
            _underWay.Remove(turn);
    }
}
