namespace Quorate.Hosts.Tcp;

/// <summary>
/// Collects the connections that were given replies during the current batch, so that their output can be flushed together. Kernel thread
/// only.
/// </summary>
internal sealed class ClientsToFlush
{
    private readonly List<ClientSocket> _clients = [];
    private int _flushed;

    /// <summary>
    /// All connections added since the last <see cref="Clear"/>. A connection appears more than once if it got further replies after being
    /// flushed.
    /// </summary>
    public ReadOnlySpan<ClientSocket> All => CollectionsMarshal.AsSpan(_clients);

    /// <summary>Adds a connection, unless it already waits for a flush.</summary>
    public void Add(ClientSocket client)
    {
        if (client.Output.Unflushed)
            return;
        client.Output.Unflushed = true;
        _clients.Add(client);
    }

    /// <summary>Flushes the connections that were added since the last call.</summary>
    public void Flush()
    {
        for (; _flushed < _clients.Count; _flushed++)
        {
            var output = _clients[_flushed].Output;
            output.Unflushed = false;
            output.Flush();
        }
    }

    /// <summary>Removes all connections. Call it after <see cref="Flush"/>.</summary>
    public void Clear()
    {
        _clients.Clear();
        _flushed = 0;
    }
}
