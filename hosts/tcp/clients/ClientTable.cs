namespace Quorate.Hosts.Tcp;

/// <summary>Maps the kernel's connection ids to client sockets, using an array instead of a hash table. Kernel thread only.</summary>
/// <remarks>
/// An id combines an array index with a unique serial number. Indexes are reused, but the serial number ensures that a closed connection's
/// id never matches a newer connection.
/// </remarks>
internal sealed class ClientTable
{
    private const int PositionBits = 20;
    private const int PositionMask = (1 << PositionBits) - 1;

    private readonly Stack<int> _free = new();
    private ClientSocket?[] _table = new ClientSocket?[64];
    private int _used;
    private ulong _serial;

    public ConnectionId Add(ClientSocket client)
    {
        if (!_free.TryPop(out var position))
        {
            position = _used++;
            Invariant.Holds(position <= PositionMask);
            if (position == _table.Length)
                Array.Resize(ref _table, position * 2);
        }
        _table[position] = client;
        client.Id = new(++_serial << PositionBits | (uint)position);
        return client.Id;
    }

    /// <summary>Returns the connection with the given id; null if it is closed.</summary>
    public ClientSocket? Find(ConnectionId id)
    {
        var position = (int)(id.Value & PositionMask);
        return position < _used && _table[position] is { } client && client.Id == id ? client : null;
    }

    public void Remove(ClientSocket client)
    {
        var position = (int)(client.Id.Value & PositionMask);
        Invariant.Holds(_table[position] == client);
        _table[position] = null;
        _free.Push(position);
        client.Id = ConnectionId.None;
    }

    /// <summary>Returns all connections, in the order of the table.</summary>
    public IEnumerable<ClientSocket> All() => _table.OfType<ClientSocket>();
}
