namespace Quorate.Kernel.Admission;

/// <summary>
/// A queue of connections awaiting a handshake step. It can be served oldest first or newest first, and is fair among client addresses.
/// </summary>
/// <remarks>
/// With plain newest-first order, an attacker with many connections would always be next. So, as in FQ-CoDel, addresses with a single
/// connection are served by arrival time, and all others round-robin. The two groups alternate.
/// </remarks>
internal sealed class ConnectionsWaitingForAdmission
{
    /// <summary>
    /// The maximum number of addresses that <c>AdvanceToNext</c> examines in each of the two address lists, which bounds its cost.
    /// </summary>
    private const int SearchMax = 16;

    private readonly Dictionary<PendingConnection, LinkedListNode<PendingConnection>> _places = [];
    private readonly Dictionary<ulong, LinkedListNode<LinkedList<PendingConnection>>> _addresses = [];
    private readonly LinkedList<LinkedList<PendingConnection>> _byArrival = [], _inRotation = [];
    private bool _isTurnOfRotation;

    public int Count => _places.Count;

    public int AddressCount => _addresses.Count;

    /// <param name="connection">The connection.</param>
    /// <param name="isAlone">
    /// Whether this is the connection's first handshake step, and no other connection from its address is pending.
    /// </param>
    public void Add(PendingConnection connection, bool isAlone)
    {
        if (!_addresses.TryGetValue(connection.Address, out var address))
            _addresses.Add(connection.Address, address = _byArrival.AddLast(new LinkedList<PendingConnection>()));
        _places.Add(connection, address.Value.AddLast(connection));
        if (!isAlone && address.List == _byArrival)
            Rotate(address);
    }

    /// <summary>Removes a connection; does nothing if it is not in this queue.</summary>
    public void Remove(PendingConnection connection)
    {
        if (!_places.Remove(connection, out var place))
            return;
        var address = _addresses[connection.Address];
        address.Value.Remove(place);
        if (address.Value.Count > 0)
            return;
        address.List!.Remove(address);
        _addresses.Remove(connection.Address);
    }

    /// <summary>
    /// Returns the next connection that satisfies <paramref name="mayBegin"/>, or null. The connection is not removed from the queue.
    /// </summary>
    /// <remarks>The round-robin position moves past every examined address, even if the result is null.</remarks>
    public PendingConnection? AdvanceToNext(bool newestFirst, Predicate<PendingConnection> mayBegin)
    {
        if (_isTurnOfRotation)
            return AdvanceInRotation(newestFirst, mayBegin) ?? AdvanceByArrival(newestFirst, mayBegin);
        return AdvanceByArrival(newestFirst, mayBegin) ?? AdvanceInRotation(newestFirst, mayBegin);
    }

    private PendingConnection? AdvanceByArrival(bool newestFirst, Predicate<PendingConnection> mayBegin)
    {
        var address = newestFirst ? _byArrival.Last : _byArrival.First;
        for (var examined = 0; address is not null && examined < SearchMax; examined++)
        {
            var connection = address.Value.First!.Value;
            if (mayBegin(connection))
            {
                _isTurnOfRotation = true;
                return connection;
            }
            address = newestFirst ? address.Previous : address.Next;
        }
        return null;
    }

    private PendingConnection? AdvanceInRotation(bool newestFirst, Predicate<PendingConnection> mayBegin)
    {
        for (var left = Math.Min(_inRotation.Count, SearchMax); left > 0; left--)
        {
            var address = _inRotation.First!;
            Rotate(address);
            var place = newestFirst ? address.Value.Last! : address.Value.First!;
            if (!mayBegin(place.Value))
                continue;
            _isTurnOfRotation = false;
            return place.Value;
        }
        return null;
    }

    private void Rotate(LinkedListNode<LinkedList<PendingConnection>> address)
    {
        address.List!.Remove(address);
        _inRotation.AddLast(address);
    }
}
