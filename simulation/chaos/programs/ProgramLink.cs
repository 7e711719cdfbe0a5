namespace Quorate.Simulation.Programs;

/// <summary>
/// A program's connection to a server. It passes bytes between the production client and the simulated network, and records them in the
/// history for the checkers.
/// </summary>
internal sealed class ProgramLink(ProgramComputer computer, ClientLink link, ILinkOwner owner) : IClientLink
{
    private ClientTap? _tap;

    public ulong Number => link.Id.Value;

    public MemberComputer Member => link.Member;

    /// <inheritdoc/>
    public System.Net.IPAddress? LocalAddress => computer.RunsApplication ? computer.Address : null;

    /// <inheritdoc/>
    public void Send(ReadOnlySpan<byte> bytes)
    {
        if (bytes.IsEmpty)
            return;
        if (_tap is null)
        {
            // The first bytes sent are always a complete ConnectRequest. It names the session, which selects the history recorder.
            _tap = computer.TapOf(bytes[sizeof(int)..]);
            _tap.Opened(Member.Id);
        }
        _tap.Sent(bytes);
        link.Ask(bytes);
    }

    /// <inheritdoc/>
    public void Close()
    {
        computer.Forget(this);
        link.Close();
        _tap?.Closed();
    }

    public void Opened() => owner.Opened();

    public void Received(PooledBytes bytes)
    {
        link.Processed(bytes.Length);
        if (_tap is { } tap)
        {
            tap.Received(bytes.Span);
            link.Session = tap.Session;
            if (tap.ProtocolError is { } fault)
                computer.World.Checkers.Report("Protocol", $"{computer.Name} received {fault}.");
        }
        owner.Received(bytes.Span);
    }

    public void Closed()
    {
        _tap?.Closed();
        owner.Closed($"the connection to member {Member.Id} failed");
    }
}
