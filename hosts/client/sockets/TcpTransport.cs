using System.Net.Security;
using System.Net.Sockets;
using Quorate.Hosts;

namespace Quorate;

/// <summary>Provides TCP connections with optional TLS.</summary>
public sealed class TcpTransport : ClientTransport
{
    private readonly SslClientAuthenticationOptions? _tls;
    private readonly Func<ServerAddress, CancellationToken, Socket> _open;

    /// <summary>Initializes a new instance of the <see cref="TcpTransport"/> class.</summary>
    /// <param name="tls">
    /// The TLS options, or <see langword="null"/> for plain TCP. If TargetHost is not set, the server's host name is used.
    /// </param>
    public TcpTransport(SslClientAuthenticationOptions? tls = null) =>
        (_tls, _open, ResolvesNames) = (tls, new BlockingConnector().Connect, true);

    internal TcpTransport(string? folder, Func<ServerAddress, CancellationToken, Task<Socket>> open) =>
        (Folder, _open) = (folder, (server, closed) => open(server, closed).GetAwaiter().GetResult());

    /// <inheritdoc/>
    public override TimeProvider Time => BootTime.Instance;

    internal bool ResolvesNames { get; }

    /// <summary>Whether connections use the <see cref="ReceiveThread"/>. If not, each receives on its own thread.</summary>
    internal bool SharesReceiveThread { get; init; } = OperatingSystem.IsLinux();

    /// <summary>The data folder whose socket takes the place of the servers, for messages; otherwise null.</summary>
    internal string? Folder { get; }

    /// <summary>Creates a transport that uses sockets you open yourself, such as Unix domain sockets or proxied connections.</summary>
    /// <param name="open">A function that returns a socket connected to the server. The transport takes ownership of the socket.</param>
    public static TcpTransport Over(Func<ServerAddress, CancellationToken, Task<Socket>> open) => new(folder: null, open);

    /// <inheritdoc/>
    public override IClientLink Connect(ServerAddress server, ILinkOwner owner)
    {
        ArgumentNullException.ThrowIfNull(owner);
        var link = new TcpLink(server, owner, _open, _tls);
        link.Start(SharesReceiveThread);
        return link;
    }

    internal static Task<Socket> Open(ServerAddress server, CancellationToken cancellationToken) =>
        HostConnector.Connect(server.Host, server.Port, Timeout.InfiniteTimeSpan, tried: null, cancellationToken);
}
