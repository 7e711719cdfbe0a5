using System.Net;

namespace Quorate.Tests.Processes;

/// <summary>The links between members, usually three, numbered from 0. Each of them can be cut.</summary>
internal abstract class MemberLinks : IDisposable
{
    public const int Members = 3;

    /// <summary>Returns the address of a member.</summary>
    public virtual IPAddress AddressOf(int member) => IPAddress.Loopback;

    /// <summary>Returns the network namespace of a member, or null for that of the test.</summary>
    public virtual string? NamespaceOf(int member) => null;

    /// <summary>Returns the peer port of a member, as another member has to use it.</summary>
    public abstract int PortOf(int member, int caller);

    /// <summary>Cuts the link between two members. Neither of them is notified.</summary>
    public abstract void Cut(int one, int other);

    /// <summary>Restores the link between two members.</summary>
    public abstract void Heal(int one, int other);

    public abstract void Dispose();
}

/// <summary>Links through the test itself: a member that connects to another one uses a port of the test.</summary>
internal sealed class ProxyLinks(int[] ports) : MemberLinks
{
    private readonly CuttableConnection[] _connections =
        [.. Enumerable.Range(0, Members * Members).Select(pair => new CuttableConnection(ports[pair / Members]))];

    public override int PortOf(int member, int caller) => caller == member ? ports[member] : To(member, caller).Port;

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

    public override void Dispose()
    {
        foreach (var wire in _connections)
            wire.Dispose();
    }

    private CuttableConnection To(int member, int caller) => _connections[Members * member + caller];
}
