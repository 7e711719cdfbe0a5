using System.Net;
using System.Net.Sockets;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>
/// The network links between the members of a test cluster, which a test can cut individually. Members are numbered from 0, and there are
/// usually three.
/// </summary>
internal abstract class MemberLinks : IDisposable
{
    public const int Members = 3;

    /// <summary>Returns the address of a member.</summary>
    public virtual IPAddress AddressOf(int member) => IPAddress.Loopback;

    /// <summary>Returns the network namespace in which the given member runs, or null if it shares the test's namespace.</summary>
    public virtual string? NamespaceOf(int member) => null;

    /// <summary>
    /// Returns the peer port to which the member <paramref name="caller"/> must connect to reach <paramref name="member"/>.
    /// </summary>
    public abstract int PortOf(int member, int caller);

    /// <summary>Cuts the link between two members. Neither of them is notified.</summary>
    public abstract void Cut(int one, int other);

    /// <summary>Restores the link between two members.</summary>
    public abstract void Heal(int one, int other);

    public abstract void Dispose();
}

/// <summary>Peer links that pass through TCP proxies in the test process.</summary>
/// <remarks>
/// To cut a single link, a proxy must know which member is connecting, so it reads the member id from the peer handshake. Giving each
/// caller its own proxy port would not be reliable, because a leaderless member also tries the addresses that its peers use.
/// </remarks>
internal sealed class ProxyLinks : MemberLinks
{
    private readonly int[] _ports;
    private readonly CuttableConnection[] _connections;

    public ProxyLinks(int[] ports) => (_ports, _connections) = (ports, [.. Enumerable.Range(0, Members * Members).Select(pair =>
        new CuttableConnection(ports[pair / Members]) { Route = socket => OfCaller(pair / Members, socket) })]);

    public override int PortOf(int member, int caller) => caller == member ? _ports[member] : To(member, member).Port;

    public override void Cut(int one, int other)
    {
        To(one, other).Cut();
        To(other, one).Cut();
    }

    public override void Heal(int one, int other)
    {
        To(one, other).Heal();
        To(other, one).Heal();
    }

    public void MakeLossy(int one, int other) => To(one, other).IsLossy = To(other, one).IsLossy = true;

    public override void Dispose()
    {
        foreach (var wire in _connections)
            wire.Dispose();
    }

    private async Task<CuttableConnection> OfCaller(int member, Socket socket)
    {
        var hello = new byte[HandshakeRecord.Length];
        return await socket.ReceiveAsync(hello, SocketFlags.Peek) == hello.Length
            ? To(member, new HandshakeRecord(hello).From.Value - 1)
            : throw new SocketException((int)SocketError.ConnectionReset);
    }

    private CuttableConnection To(int member, int caller) => _connections[Members * member + caller];
}
