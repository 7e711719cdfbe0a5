using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Quorate.Hosts.Tcp;
using Quorate.Tests.EndToEnd.Processes;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>Tests that incomplete TLS handshakes do not block the secure port for other clients.</summary>
[Slow]
public sealed class TlsFloodTests : IDisposable
{
    private const int Handshakes = 20;

    private readonly TempFolder _folder = new();
    private readonly Certificates _certificates = new();
    private readonly List<Socket> _silent = [];
    private readonly LogLines _log = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _silent.ForEach(static socket => socket.Dispose());
        _certificates.Dispose();
        _folder.Dispose();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Silent_connections_and_stalled_handshakes_do_not_lock_out_a_client(bool saysHello)
    {
        using var own = _certificates.Issue("CN=server");
        await using var server = await RunningServer.Start(_folder["data"], Cancel, options => options with
        {
            Limits = options.Limits with { TlsHandshakes = Handshakes, ConnectionsPerAddress = 0 },
            Settings = options.Settings with { HandshakeTimeout = TimeSpan.FromMinutes(1) },
            SecureClients = new("127.0.0.1", 0, "secureClientPort"),
            Tls = new() { KeyStore = _folder.Write("server.pem", Certificates.Pem(own)), Clients = ClientCertificates.None },
        }, _log);
        using var other = await RawClient.Connect(server.Port, 40_000, Cancel);
        Assert.Equal(0, (await other.Create("/a", [], 0, Cancel)).Error);
        var hello = saysHello ? await Hello() : [];
        for (var i = 0; i < 2 * Handshakes; i++)
        {
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            _silent.Add(socket);
            await socket.ConnectAsync(IPAddress.Loopback, server.SecurePort, Cancel);
            await socket.SendAsync(hello, Cancel);
        }
        Assert.Equal(0, (await other.Delete("/a", Cancel)).Error);
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, server.SecurePort, Cancel);
        await using var tls = new SslStream(client.GetStream());
        await tls.AuthenticateAsClientAsync(Options(), Cancel);   // must succeed without a retry
        Assert.True(tls.IsAuthenticated);
        if (!saysHello)
            return;
        await _log.Has($"the limit of {Handshakes} TLS handshakes has been reached (quorate.maxTlsHandshakes)", Cancel);
        Assert.InRange(await RejectedConnections.Ask(server.Port, Cancel) ?? 0, 1, Handshakes + 1);
    }

    [Fact]
    public async Task Stalled_handshakes_do_not_exhaust_the_connection_limit()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "only Linux has further loopback addresses");
        using var own = _certificates.Issue("CN=server");
        await using var server = await RunningServer.Start(_folder["data"], Cancel, options => options with
        {
            Limits = options.Limits with { Connections = 40, ConnectionsPerAddress = 0 },
            SecureClients = new("127.0.0.1", 0, "secureClientPort"),
            Tls = new() { KeyStore = _folder.Write("server.pem", Certificates.Pem(own)), Clients = ClientCertificates.None },
        }, _log);
        for (var i = 0; i < 50; i++)
        {
            _silent.Add(new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
            _silent[^1].Bind(new IPEndPoint(IPAddress.Parse("127.0.0.9"), 0));
            await _silent[^1].ConnectAsync(IPAddress.Loopback, server.SecurePort, Cancel);
        }
        Assert.True(await TlsPort.Serves(server.SecurePort, Options()));
    }

    [Fact]
    public async Task Waiting_and_abandoned_TLS_handshakes_show_in_the_status_and_metrics()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "only Linux shows an end behind unread bytes");
        using var own = _certificates.Issue("CN=server");
        await using var server = await RunningServer.Start(_folder["data"], Cancel, options => options with
        {
            Limits = options.Limits with { TlsHandshakes = 1 },
            SecureClients = new("127.0.0.1", 0, "secureClientPort"),
            Tls = new() { KeyStore = _folder.Write("server.pem", Certificates.Pem(own)), Clients = ClientCertificates.None },
        }, _log);
        using (await StalledHandshakes.Begin(server.SecurePort, 30, Cancel))
        {
            while (!await HasProblem() || await Metric("queue_delay_ms") < 1000)
                await Task.Delay(100, Cancel);
            Assert.InRange(await Metric("waiting_connections"), 1, 29);
        }
        while (await HasProblem() || await Metric("waiting_connections") > 0)
            await Task.Delay(100, Cancel);
        Assert.InRange(await Metric("abandoned_connections"), 1, 29);

        async Task<bool> HasProblem() => (await server.Server.Operators!.Status()).Problems.Any(static it => it.Code == "clients-wait");

        async Task<int> Metric(string name)
        {
            using var client = new TcpClient();
            await client.ConnectAsync(IPAddress.Loopback, server.Port, Cancel);
            await client.Client.SendAsync("mntr"u8.ToArray(), Cancel);
            using var answer = new StreamReader(client.GetStream());
            var words = (await answer.ReadToEndAsync(Cancel)).Split();
            return int.Parse(words[Array.IndexOf(words, $"zk_admission_{name}") + 1], CultureInfo.InvariantCulture);
        }
    }

    /// <summary>
    /// Counting only open connections would not stop this client, which has just one at a time. It must still be throttled, because the
    /// server computes an expensive signature for each handshake.
    /// </summary>
    [Fact]
    public async Task An_address_that_repeatedly_abandons_TLS_handshakes_is_temporarily_rejected()
    {
        using var own = _certificates.Issue("CN=server");
        await using var server = await RunningServer.Start(_folder["data"], Cancel, options => options with
        {
            Limits = options.Limits with { ConnectionsPerAddress = 5 },
            SecureClients = new("127.0.0.1", 0, "secureClientPort"),
            Tls = new() { KeyStore = _folder.Write("server.pem", Certificates.Pem(own)), Clients = ClientCertificates.None },
        }, _log);
        var (hello, attempts) = (await Hello(), 0);
        while (await IsAnswered())
            Assert.InRange(++attempts, 1, 200);
        while (!await IsAnswered())
            await Task.Delay(100, Cancel);

        async Task<bool> IsAnswered()
        {
            using var client = new TcpClient();
            using var answer = new MemoryStream();
            try
            {
                await client.ConnectAsync(IPAddress.Loopback, server.SecurePort, Cancel);
                var stream = client.GetStream();
                await stream.WriteAsync(hello, Cancel);
                // Wait for the server's reply to the ClientHello, so that the server has done the expensive signing before the client gives
                // up.
                await client.Client.ReceiveAsync(new byte[1], SocketFlags.Peek, Cancel);
                client.Client.Shutdown(SocketShutdown.Send);
                await stream.CopyToAsync(answer, Cancel);
            }
            catch (Exception e) when (e is IOException or SocketException or InvalidOperationException)
            {
                // The server has reset the connection.
            }
            return answer.Length > 0;
        }
    }

    [Theory]
    [InlineData(30, true), InlineData(50, false)]
    public async Task A_TLS_handshake_larger_than_40_KiB_is_rejected(int kibibytes, bool isServed)
    {
        await using var port = new TlsPort();
        await port.Start();
        port.Authority.Extensions.Add(new("1.2.3.4", new byte[kibibytes << 10], critical: false));
        Assert.Equal(isServed, await port.Serves(TlsPort.As(port.Authority.Issue("CN=client"))));
        if (!isServed)
            await port.Log.Has("the TLS handshake failed: it exceeds 40 KiB", Cancel);
    }

    /// <summary>Captures and returns the ClientHello that a real TLS client sends.</summary>
    private async Task<byte[]> Hello()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var client = new TcpClient();
        await client.ConnectAsync((IPEndPoint)listener.LocalEndpoint, Cancel);
        using var received = await listener.AcceptSocketAsync(Cancel);
        await using var tls = new SslStream(client.GetStream());
        var shaking = tls.AuthenticateAsClientAsync(Options(), Cancel);
        var hello = new byte[4096];
        var length = await received.ReceiveAsync(hello, Cancel);
        received.Dispose();
        await Assert.ThrowsAnyAsync<Exception>(() => shaking);
        return hello[..length];
    }

    private SslClientAuthenticationOptions Options() => new()
    {
        TargetHost = "localhost",
        CertificateChainPolicy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            CustomTrustStore = { _certificates.Authority },
        },
    };
}
