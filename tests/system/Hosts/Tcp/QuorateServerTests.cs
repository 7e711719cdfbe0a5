using System.Buffers.Binary;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Tcp;
using Quorate.Tests.EndToEnd.Processes;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>Tests the complete server in this process, with real sockets and files.</summary>
public sealed class QuorateServerTests : IDisposable
{
    private const int WhoAmI = 107;

    private readonly TempFolder _folder = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Data_survives_a_server_restart()
    {
        await using (var server = await RunningServer.Start(_folder.Path, Cancel))
        {
            using var client = await RawClient.Connect(server.Port, 40_000, Cancel);
            Assert.Equal(0, (await client.Create("/a", "x"u8.ToArray(), 0, Cancel)).Error);
            Assert.Equal(0, (await client.Set("/a", "y"u8.ToArray(), Cancel)).Error);
        }
        await using (var server = await RunningServer.Start(_folder.Path, Cancel))
        {
            using var client = await RawClient.Connect(server.Port, 40_000, Cancel);
            Assert.Equal("y", Encoding.ASCII.GetString((await client.Get("/a", Cancel)).Data));
        }
    }

    [Fact]
    public async Task An_orderly_stop_with_active_clients_logs_neither_a_warning_nor_an_error()
    {
        var log = new LogLines();
        await using var server = await RunningServer.Start(
            _folder.Path, Cancel, static options => options with { SlowFlush = TimeSpan.FromHours(1) }, log);
        using var idle = await RawClient.Connect(server.Port, 40_000, Cancel);
        await idle.Create("/big", new byte[900_000], 0, Cancel);
        using var silent = await Dial(server.Port);
        using var stalled = await NonReadingClient.Ask(server.Port, "/big", Cancel);
        await stalled.IsAnswered(Cancel);
        await server.Stop(Cancel);
        await log.Has("bytes are unsent", Cancel);
        Assert.All(log.All, static line => Assert.StartsWith("Information: ", line, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task A_forced_stop_is_reported_as_a_failure_only_if_forceSync_is_off(bool forceSync)
    {
        var cancel = Cancel;
        var log = new LogLines();
        await using var server = await RunningServer.Start(
            _folder.Path, cancel, options => options with { Settings = options.Settings with { FlushBeforeReply = forceSync } }, log);
        using var released = new ManualResetEventSlim();
        var blocked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var blocking = server.Server.Queries!.Ask(_ => blocked.TrySetResult() && released.Wait(TimeSpan.FromMinutes(1), cancel));
        await blocked.Task;

        await server.Server.StopAsync(new CancellationToken(canceled: true));
        released.Set();
        await blocking;

        Assert.Equal(forceSync, server.Server.Failure is null);
        Assert.Equal(forceSync, log.All.Any(static line => line.Contains("No acknowledged write is lost", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_session_survives_a_server_restart()
    {
        long session;
        byte[] password;
        await using (var server = await RunningServer.Start(_folder.Path, Cancel))
        {
            using var client = await RawClient.Connect(server.Port, 40_000, Cancel);
            await client.Create("/mine", [], 1, Cancel);
            (session, password) = (client.Session, client.Password);
        }
        await using (var server = await RunningServer.Start(_folder.Path, Cancel))
        {
            using var client = await RawClient.Connect(server.Port, 40_000, Cancel, session, password);
            Assert.Equal(session, client.Session);
            Assert.Equal(session, (await client.Get("/mine", Cancel)).EphemeralOwner);
        }
    }

    [Fact]
    public async Task An_idle_server_does_not_give_a_new_znode_a_stale_ctime()
    {
        await using var server = await RunningServer.Start(_folder.Path, Cancel);
        using var client = await RawClient.Connect(server.Port, 30_000, Cancel);
        for (var i = 0; i < 3; i++)
        {
            await Task.Delay(200, Cancel);   // let the server idle, so that a stale clock reading would be 200 ms old
            var sent = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
            await client.Create($"/at-{i}", [], 0, Cancel);
            Assert.True((await client.Get($"/at-{i}", Cancel)).CreatedAt >= sent);
        }
    }

    [Fact]
    public async Task A_second_server_on_the_same_data_directory_is_rejected_and_the_first_keeps_serving()
    {
        await using var server = await RunningServer.Start(_folder.Path, Cancel);
        var refusal = await Assert.ThrowsAsync<StartRefusedException>(() => RunningServer.Start(_folder.Path, Cancel));
        Assert.Contains("in use by another server, process", refusal.Message, StringComparison.Ordinal);
        using var client = await RawClient.Connect(server.Port, 40_000, Cancel);
    }

    [Fact]
    public async Task The_error_for_a_port_in_use_names_the_option_that_changes_it()
    {
        await using var server = await RunningServer.Start(_folder["one"], Cancel);
        var refusal = await Assert.ThrowsAsync<StartRefusedException>(() => RunningServer.Start(
            _folder["two"], Cancel, options => options with { Clients = new("127.0.0.1", server.Port, "clientPort") }));
        Assert.StartsWith($"Port {server.Port} on 127.0.0.1 is in use", refusal.Message, StringComparison.Ordinal);
        Assert.Contains("--clientPort", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Using_one_port_for_both_peers_and_clients_is_reported_as_a_configuration_error()
    {
        _folder.Write("myid", "2");
        var config = new ZooConfig().AddFile(_folder.Write(
            "zoo.cfg", $"dataDir={PropertiesFile.Quote(_folder.Path)}\nserver.1=127.0.0.1:1:2;2181\nserver.2=127.0.0.1:2182:2;2182\n"));
        var refusal = await Assert.ThrowsAsync<StartRefusedException>(() => RunningServer.Start(_folder.Path, Cancel, _ => config.Build()));
        Assert.StartsWith("Port 2182 is set twice: for the peer port of server.2 and for ", refusal.Message, StringComparison.Ordinal);
    }

    /// <summary>
    /// A status request rereads the configuration to check whether a restart would succeed. That check can hang, because it resolves new
    /// host names and each unresponsive name server adds 10 s.
    /// </summary>
    [Slow]
    [Fact(Timeout = 120_000)]
    public async Task Status_still_responds_while_its_configuration_check_hangs()
    {
        var cancel = TestContext.Current.CancellationToken;
        var (answer, checks) = (new TaskCompletionSource<ServerOptions>(), 0);
        await using var server = await RunningServer.Start(_folder["data"], cancel, options => options with
        {
            ReadAgain = () => Interlocked.Increment(ref checks) > 0 ? answer.Task.GetAwaiter().GetResult() : options,
        });
        await server.Server.Operators!.Status().WaitAsync(cancel);
        var status = await server.Server.Operators!.Status().WaitAsync(cancel);
        answer.SetException(new IOException());
        // The second status request must not start another configuration check, which would block one more thread.
        Assert.Equal(1, checks);
        Assert.Contains(status.Problems, static it => it.Is(ProblemKinds.RestartUnchecked));
    }

    [Fact]
    public async Task The_error_for_a_peer_port_in_use_names_the_server_line_that_sets_it()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        var port = ((IPEndPoint)taken.LocalEndpoint).Port;
        _folder.Write("myid", "2");
        var config = new ZooConfig().AddFile(_folder.Write(
            "zoo.cfg",
            $"dataDir={PropertiesFile.Quote(_folder.Path)}\n"
            + $"server.1=127.0.0.1:1:2;2181\nserver.2=127.0.0.1:{port}:2;2182\nserver.3=127.0.0.1:3:2;2183\n"));
        var refusal = await Assert.ThrowsAsync<StartRefusedException>(() => RunningServer.Start(_folder.Path, Cancel, _ => config.Build()));
        Assert.StartsWith($"Port {port} on 127.0.0.1 is in use", refusal.Message, StringComparison.Ordinal);
        Assert.Contains("the peer port of server.2, in every member's configuration", refusal.Message, StringComparison.Ordinal);
        Assert.Matches(@"server\.2 may be another server's line\. .* do not edit myid: .* correct myid", refusal.Message);
    }

    [Fact]
    public async Task The_bind_error_for_a_non_local_address_in_the_servers_own_line_suggests_checking_myid()
    {
        _folder.Write("myid", "2");
        var config = new ZooConfig().AddFile(_folder.Write(
            "zoo.cfg",
            $"dataDir={PropertiesFile.Quote(_folder.Path)}\nquorate.peerInsecure=true\n"
            + string.Concat(Enumerable.Range(1, 3).Select(static id => $"server.{id}=203.0.113.{id}:2888:3888;203.0.113.{id}:2181\n"))));
        var refusal = await Assert.ThrowsAsync<StartRefusedException>(() => RunningServer.Start(_folder.Path, Cancel, _ => config.Build()));
        Assert.Matches(@"server\.2 may be another server's line\. .* do not edit myid: .* correct myid", refusal.Message);
    }

    [Fact]
    public async Task A_data_directory_without_its_superblock_is_rejected_with_the_reason()
    {
        await using (await RunningServer.Start(_folder.Path, Cancel))
        {
        }
        File.Delete(_folder["superblock"]);
        var refusal = await Assert.ThrowsAsync<StartRefusedException>(() => RunningServer.Start(_folder.Path, Cancel));
        Assert.Contains("superblock", refusal.Message, StringComparison.OrdinalIgnoreCase);
    }

    [Fact]
    public async Task A_connection_beyond_the_per_address_limit_is_closed_without_a_reply()
    {
        await using var server = await RunningServer.Start(
            _folder.Path, Cancel, options => options with { Limits = options.Limits with { ConnectionsPerAddress = 2 } });
        using var first = await RawClient.Connect(server.Port, 40_000, Cancel);
        var second = await RawClient.Connect(server.Port, 40_000, Cancel);
        using (var third = await Dial(server.Port))
            Assert.Equal(0, await third.ReceiveAsync(new byte[1], Cancel));
        second.Dispose();
        while (true)
        {
            using var again = await Dial(server.Port);
            await again.SendAsync("ruok"u8.ToArray(), Cancel);
            if (await ReceiveAll(again) == "imok")
                return;
        }
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(0)]
    [InlineData(0xfffff + 1)]
    [InlineData(0x47455420)]
    public async Task An_invalid_frame_length_closes_only_the_connection_that_sent_it(int length)
    {
        await using var server = await RunningServer.Start(_folder.Path, Cancel);
        using var good = await RawClient.Connect(server.Port, 40_000, Cancel);
        using var bad = await Dial(server.Port);
        var bytes = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(bytes, length);
        await bad.SendAsync(bytes, Cancel);
        Assert.Equal("", await ReceiveAll(bad));
        Assert.Equal(0, (await good.Exists("/", Cancel)).Error);
    }

    [Fact]
    public async Task A_four_letter_word_is_answered_after_the_client_half_closes_the_connection()
    {
        await using var server = await RunningServer.Start(_folder.Path, Cancel);
        using var socket = await Dial(server.Port);
        await socket.SendAsync("srvr"u8.ToArray(), Cancel);
        socket.Shutdown(SocketShutdown.Send);
        Assert.Contains("Mode: standalone", await ReceiveAll(socket), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_closeSession_takes_effect_even_if_the_client_disconnects_right_after_sending_it()
    {
        await using var server = await RunningServer.Start(_folder.Path, Cancel);
        using var watcher = await RawClient.Connect(server.Port, 40_000, Cancel);
        using var socket = await Dial(server.Port);
        await socket.SendAsync(new JuteBytes().Int(0).Long(0).Int(40_000).Long(0).Buffer(new byte[16]).Bool(false).ToFrame(), Cancel);
        await Exactly(socket, new byte[41]);
        byte[] bytes =
        [
            .. new JuteBytes().Int(1).Int(1).Text("/mine").Buffer([]).Acl().Int(1).ToFrame(),
            .. new JuteBytes().Int(2).Int(1).Text("/trace").Buffer([]).Acl().Int(0).ToFrame(),
            .. new JuteBytes().Int(3).Int(-11).ToFrame(),
        ];
        await socket.SendAsync(bytes, Cancel);
        socket.Dispose();
        // If the server dropped the closeSession, the ephemeral would remain until the session expires after 40 s, so allow only 30 s.
        var begun = Environment.TickCount64;
        while ((await watcher.Exists("/trace", Cancel)).Error != 0 || (await watcher.Exists("/mine", Cancel)).Error == 0)
            Assert.True(Environment.TickCount64 - begun < 30_000);
    }

    [Slow]
    [Fact]
    public async Task Connections_that_never_send_a_handshake_time_out_while_other_clients_are_served()
    {
        const int Idle = 300;
        await using var server = await RunningServer.Start(_folder.Path, Cancel, options => options with
        {
            Limits = options.Limits with { ConnectionsPerAddress = 0 },
            Settings = options.Settings with { HandshakeTimeout = TimeSpan.FromSeconds(4) },
        });
        var idle = new List<Socket>();
        for (var i = 0; i < Idle; i++)
            idle.Add(await Dial(server.Port));
        using var client = await RawClient.Connect(server.Port, 40_000, Cancel);
        Assert.Equal(0, (await client.Create("/a", [], 0, Cancel)).Error);
        foreach (var socket in idle)
        {
            Assert.Equal(0, await socket.ReceiveAsync(new byte[1], Cancel));
            socket.Dispose();
        }
        Assert.Equal(0, (await client.Exists("/a", Cancel)).Error);
    }

    [Fact]
    public async Task Stopping_the_server_closes_client_connections_within_seconds()
    {
        await using var server = await RunningServer.Start(_folder.Path, Cancel);
        using var client = await RawClient.Connect(server.Port, 40_000, Cancel);
        await client.Create("/a", [], 0, Cancel);
        var begun = Environment.TickCount64;
        await server.Stop(Cancel);
        Assert.True(Environment.TickCount64 - begun < 30_000);
        await Assert.ThrowsAsync<IOException>(() => client.Exists("/a", Cancel));
        Assert.NotEmpty(Directory.GetFiles(_folder.Path, "snapshot-*"));
    }

    [Fact]
    public async Task A_TLS_client_certificate_gives_the_session_an_x509_identity()
    {
        using var certificates = new Certificates();
        using var own = certificates.Issue("CN=server");
        using var ofClient = certificates.Issue("CN=me, O=Org");
        await using var server = await RunningServer.Start(_folder["data"], Cancel, options => options with
        {
            SecureClients = new("127.0.0.1", 0, "secureClientPort"),
            Tls = new()
            {
                KeyStore = _folder.Write("server.pem", Certificates.Pem(own)),
                TrustStore = _folder.Write("trust.pem", certificates.Authority.ExportCertificatePem()),
            },
        });
        using var socket = await Dial(server.SecurePort);
        await using var tls = new SslStream(new NetworkStream(socket));
        await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
        {
            TargetHost = "localhost",
            ClientCertificateContext = Certificates.ContextOf(ofClient),
            CertificateChainPolicy = new X509ChainPolicy
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                RevocationMode = X509RevocationMode.NoCheck,
                CustomTrustStore = { certificates.Authority },
            },
        }, Cancel);
        await tls.WriteAsync(new JuteBytes().Int(0).Long(0).Int(10_000).Long(0).Buffer(new byte[16]).Bool(false).ToFrame(), Cancel);
        await Frame(tls);
        await tls.WriteAsync(new JuteBytes().Int(1).Int(WhoAmI).ToFrame(), Cancel);
        var identities = Encoding.UTF8.GetString(await Frame(tls));
        Assert.Contains("x509", identities, StringComparison.Ordinal);
        Assert.Contains("CN=me,O=Org", identities, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_embedded_server_reads_its_settings_from_the_Quorate_configuration_section()
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["Quorate:dataDir"] = _folder.Path,
            ["Quorate:clientPort"] = ServerProcess.FreePort().ToString(System.Globalization.CultureInfo.InvariantCulture),
        });
        builder.AddQuorateServer();
        using var host = builder.Build();
        await host.StartAsync(Cancel);
        using (var client = await RawClient.Connect(host.Services.GetRequiredService<QuorateServer>().Endpoints[0].Port, 40_000, Cancel))
            Assert.Equal(0, (await client.Exists("/zookeeper", Cancel)).Error);
        await host.StopAsync(Cancel);
    }

    internal static async Task<Socket> Dial(int port)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, port, Cancel);
        return socket;
    }

    /// <summary>Reads until the server closes or resets the connection.</summary>
    private static async Task<string> ReceiveAll(Socket socket)
    {
        var text = new StringBuilder();
        var buffer = new byte[4096];
        try
        {
            while (await socket.ReceiveAsync(buffer, Cancel) is > 0 and var count)
                text.Append(Encoding.ASCII.GetString(buffer, 0, count));
        }
        catch (SocketException)
        {
            return text.ToString();
        }
        return text.ToString();
    }

    internal static async Task Exactly(Socket socket, byte[] into)
    {
        for (var at = 0; at < into.Length;)
        {
            var received = await socket.ReceiveAsync(into.AsMemory(at), Cancel);
            Assert.NotEqual(0, received);
            at += received;
        }
    }

    private static async Task<byte[]> Frame(Stream stream)
    {
        var length = new byte[sizeof(int)];
        await stream.ReadExactlyAsync(length, Cancel);
        var frame = new byte[BinaryPrimitives.ReadInt32BigEndian(length)];
        await stream.ReadExactlyAsync(frame, Cancel);
        return frame;
    }
}
