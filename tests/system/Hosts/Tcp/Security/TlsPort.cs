using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>A test harness that runs an in-process server with TLS settings read from a zoo.cfg, and connects TLS clients to it.</summary>
internal sealed class TlsPort : IAsyncDisposable
{
    private RunningServer? _server;

    public TempFolder Folder { get; } = new();

    public Certificates Authority { get; } = new();

    public LogLines Log { get; } = new();

    public RunningServer Server => _server!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Trust(params X509Certificate2[] anchors) =>
        Folder.Write("trust.pem", string.Join('\n', anchors.Select(static anchor => anchor.ExportCertificatePem())));

    public async Task Start(string settings = "")
    {
        if (!File.Exists(Folder["server.pem"]))
            Folder.Write("server.pem", Certificates.Pem(Authority.Issue("CN=server")));
        if (!File.Exists(Folder["trust.pem"]))
            Trust(Authority.Authority);
        var read = new ZooConfig().AddFile(Folder.Write("zoo.cfg", $"""
            dataDir=data
            secureClientPort=1
            ssl.keyStore.location={PropertiesFile.Quote(Folder["server.pem"])}
            ssl.trustStore.location={PropertiesFile.Quote(Folder["trust.pem"])}
            {settings}
            """)).Build();
        _server = await RunningServer.Start(
            Folder["data"], Cancel, it => it with { SecureClients = new("127.0.0.1", 0, "secureClientPort"), Tls = read.Tls }, Log);
    }

    /// <summary>Returns TLS options for a client that presents the given certificate and trusts any server certificate.</summary>
    public static SslClientAuthenticationOptions As(X509Certificate2 own, params X509Certificate2[] intermediates) => new()
    {
        TargetHost = "localhost",
        ClientCertificateContext = Certificates.ContextOf(own, intermediates),
        RemoteCertificateValidationCallback = static (_, certificate, _, _) => certificate is not null,
    };

    public Task<bool> Serves(SslClientAuthenticationOptions client) => Serves(Server.SecurePort, client);

    /// <summary>
    /// Returns whether the server on the given port answers <c>srvr</c>. The connection uses TLS unless <paramref name="client"/> is null.
    /// </summary>
    public static async Task<bool> Serves(int port, SslClientAuthenticationOptions? client)
    {
        using var tcp = new TcpClient();
        await tcp.ConnectAsync("127.0.0.1", port, Cancel);
        await using Stream stream = client is null ? tcp.GetStream() : new SslStream(tcp.GetStream());
        try
        {
            if (stream is SslStream secure)
                await secure.AuthenticateAsClientAsync(client!, Cancel);
            await stream.WriteAsync("srvr"u8.ToArray(), Cancel);
            return await stream.ReadAsync(new byte[1], Cancel) > 0;
        }
        catch (Exception e) when (e is AuthenticationException or IOException)
        {
            return false;
        }
    }

    public ValueTask<QuorateSession> Connect(SslClientAuthenticationOptions client) => QuorateSession.ConnectAsync(
        new QuorateOptions { ConnectionString = $"localhost:{Server.SecurePort}", Tls = client, CloseTimeout = TimeSpan.FromSeconds(1) },
        Cancel);

    public async ValueTask DisposeAsync()
    {
        if (_server is not null)
            await _server.DisposeAsync();
        Authority.Dispose();
        Folder.Dispose();
    }
}
