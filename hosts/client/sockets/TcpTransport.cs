using System.Net.Security;
using System.Net.Sockets;
using Quorate.Hosts;

namespace Quorate;

/// <summary>TCP connections with optional TLS.</summary>
internal sealed class TcpTransport : ClientTransport
{
    private readonly SslClientAuthenticationOptions? _tls;
    private readonly Func<ServerAddress, CancellationToken, Socket> _open;

    /// <param name="tls">The TLS options; null for plain TCP. If TargetHost is not set, the server's host name is used.</param>
    public TcpTransport(SslClientAuthenticationOptions? tls = null) =>
        (_tls, _open, ResolvesNames) = (tls, new BlockingConnector().Connect, true);

    internal TcpTransport(string? folder, Func<ServerAddress, CancellationToken, Task<Socket>> open) =>
        (Folder, _open) = (folder, (server, closed) => open(server, closed).GetAwaiter().GetResult());

    internal override TimeProvider Time => BootTime.Instance;

    internal bool ResolvesNames { get; }

    /// <summary>Whether connections use the <see cref="ReceiveThread"/>. If not, each receives on its own thread.</summary>
    internal bool SharesReceiveThread { get; init; } = OperatingSystem.IsLinux();

    /// <summary>The data directory if the client connects through the socket in it, otherwise null. Used in error messages.</summary>
    internal string? Folder { get; }

    internal override IClientLink Connect(ServerAddress server, ILinkOwner owner)
    {
        var link = new TcpLink(server, owner, _open, _tls);
        link.Start(SharesReceiveThread);
        return link;
    }

    internal static Task<Socket> Open(ServerAddress server, CancellationToken cancellationToken) =>
        HostConnector.Connect(server.Host, server.Port, Timeout.InfiniteTimeSpan, tried: null, cancellationToken);
}
