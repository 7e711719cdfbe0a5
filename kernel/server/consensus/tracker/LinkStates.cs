namespace Quorate.Kernel.Consensus;

/// <summary>Tracks the state of this member's connections to other servers, including non-members.</summary>
internal sealed class LinkStates(ITrace trace)
{
    private readonly Link[] _links = new Link[byte.MaxValue + 1];

    private struct Link
    {
        public bool IsUp, HasWarned, ListsSelf;
    }

    public bool IsUp(ServerId server) => _links[server.Value].IsUp;

    /// <summary>Returns whether the membership in the server's last hello message on this link included this member.</summary>
    public bool ListsSelf(ServerId server) => _links[server.Value].ListsSelf;

    /// <summary>
    /// Returns whether <see cref="Warn"/> was already called for the current connection to the given server, so that callers warn only once
    /// per connection.
    /// </summary>
    public bool HasWarned(ServerId server) => _links[server.Value].HasWarned;

    /// <summary>Records that a link has opened or closed.</summary>
    public void Reset(ServerId server, bool isUp) => _links[server.Value] = new() { IsUp = isUp };

    public void RecordHello(ServerId server, bool listsSelf) => _links[server.Value].ListsSelf = listsSelf;

    /// <summary>Logs a warning about the given server's identity, and records that one was logged for the current connection.</summary>
    public void Warn(ServerId server, string text)
    {
        trace.Log(LogSeverity.Warning, 0, text);
        _links[server.Value].HasWarned = true;
    }
}
