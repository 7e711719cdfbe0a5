using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>Tests that the server reserves file descriptors for its journal, so that connections cannot use them all up.</summary>
[Slow]
public sealed class DescriptorTests
{
    private const int Timeout = 60_000;
    private const int Descriptors = 300;

    private static readonly Dictionary<string, string> Settings = new(ServerSettings.LongSessions)
    {
        ["preAllocSize"] = "4096",
        ["snapCount"] = "20",
    };

    [Theory(Timeout = 300_000)]
    [InlineData(null, 64)]
    [InlineData("100", 100)]
    public async Task Idle_connections_leave_descriptors_for_new_segments_and_snapshots(string? setting, int reserved)
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "there are no descriptors");
        var cancel = TestContext.Current.CancellationToken;
        var settings = new Dictionary<string, string>(Settings);
        if (setting is not null)
            settings["quorate.reservedDescriptors"] = setting;
        var http = ServerProcess.FreePort();
        (settings["admin.serverPort"], settings["quorate.maxHttpConnections"]) = ($"{http}", $"{2 * Descriptors}");
        settings["admin.enableServer"] = "true";
        await using var server = new LimitedProcess(settings, Descriptors);
        await server.Start(cancel);
        using var client = await RawClient.Connect(server.Port, Timeout, cancel);
        var silent = new List<Socket>();
        try
        {
            for (var i = 0; i < 2 * Descriptors; i++)
            {
                silent.Add(new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
                try
                {
                    await silent[^1].ConnectAsync(IPAddress.Loopback, i < Descriptors / 2 ? http : server.Port, cancel);
                }
                catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionReset)
                {
                    // The server rejected the connection so quickly that ConnectAsync already saw the reset.
                }
            }
            var refusal = $"the process is limited to {Descriptors} files and connections, and the last {reserved} are reserved for files "
                + "(quorate.reservedDescriptors)";
            Assert.True(await server.Prints(refusal, TimeSpan.FromSeconds(30), cancel), server.Output);
            await WriteSegments(client, "/a", cancel);
            using var probe = new HttpClient();
            using var answer = await probe.GetAsync(new Uri($"http://127.0.0.1:{http}/livez"), cancel);
            Assert.Equal(HttpStatusCode.OK, answer.StatusCode);
            Assert.Equal(0, (await client.Create("/gone", [], 0, cancel)).Error);
            Assert.Equal(0, (await client.Delete("/gone", cancel)).Error);
        }
        finally
        {
            silent.ForEach(static socket => socket.Dispose());
        }
        using var next = await ConnectWhenAccepted(server, cancel);
        Assert.Equal(0, (await next.Exists("/a", cancel)).Error);
        Assert.Equal(0, await server.Terminate(cancel));
    }

    /// <summary>
    /// The test opens the connections while the server is suspended with SIGSTOP. They wait in the listen backlog, so the server accepts
    /// them in one burst when it resumes.
    /// </summary>
    [Fact(Timeout = 300_000)]
    public async Task A_connection_burst_on_the_HTTP_port_does_not_crash_the_server()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "other systems have short queues of connections");
        var (cancel, http) = (TestContext.Current.CancellationToken, ServerProcess.FreePort());
        var settings = new Dictionary<string, string>(Settings)
        {
            ["admin.enableServer"] = "true",
            ["admin.serverPort"] = $"{http}",
            ["quorate.maxHttpConnections"] = $"{2 * Descriptors}",
        };
        await using var server = new LimitedProcess(settings, Descriptors);
        await server.Start(cancel);
        using var client = await RawClient.Connect(server.Port, Timeout, cancel);
        server.Signal(Signals.Stop);
        var burst = Enumerable.Range(0, Descriptors).Select(_ => new TcpClient("127.0.0.1", http)).ToList();
        server.Signal(Signals.Continue);
        try
        {
            // The server must have closed older connections to make room, and must still answer on the newest one.
            await burst[^1].GetStream().WriteAsync("GET /livez HTTP/1.0\r\n\r\n"u8.ToArray(), cancel);
            Assert.Equal(1, await burst[^1].Client.ReceiveAsync(new byte[1], cancel));
            Assert.True(burst[^20].Client.Poll(TimeSpan.FromSeconds(60), SelectMode.SelectRead));
            await WriteSegments(client, "/a", cancel);
        }
        finally
        {
            burst.ForEach(static connection => connection.Dispose());
        }
    }

    [Fact(Timeout = 300_000)]
    public async Task Running_out_of_file_descriptors_delays_writes_but_does_not_stop_the_server()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "prlimit sets the limit");
        var cancel = TestContext.Current.CancellationToken;
        await using var server = new QuorateProcess(Settings);
        await server.Start(cancel);
        using var client = await RawClient.Connect(server.Port, Timeout, cancel);
        await WriteSegments(client, "/a", cancel);
        await Limit(server, 10, cancel);
        var writing = WriteSegments(client, "/b", cancel);
        Assert.True(await server.Prints("no file descriptor left", TimeSpan.FromSeconds(60), cancel), server.Output);
        Assert.False(writing.IsCompleted);
        await Limit(server, 1000, cancel);
        await writing;
        Assert.Equal(0, await server.Terminate(cancel));
    }

    [Fact(Timeout = 300_000)]
    public async Task Status_reports_an_exhausted_file_descriptor_limit_even_before_any_client_is_rejected()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "prlimit sets the limit");
        var cancel = TestContext.Current.CancellationToken;
        await using var server = new QuorateProcess(new Dictionary<string, string>(Settings) { ["quorate.reservedDescriptors"] = "436" });
        // Use the managed build, not the native one: its open assembly files use up the 64 descriptors that are not reserved.
        server.Program = QuorateProcess.CommandFile();
        await server.Start(cancel);
        Assert.Equal(0, (await QuorateProcess.Run(cancel, "status", "--dir", server.Config)).Item1);
        await Limit(server, 500, cancel);
        var (code, output, _) = await QuorateProcess.Run(cancel, "status", "--dir", server.Config);
        Assert.Equal(1, code);
        Assert.Matches("clients-rejected: .*LimitNOFILE", output);
    }

    /// <summary>
    /// Retries until the server accepts a connection. It keeps rejecting them for a moment, until it has released the file descriptors of
    /// the connections that were just closed.
    /// </summary>
    private static async Task<RawClient> ConnectWhenAccepted(ServerProcess server, CancellationToken cancel)
    {
        for (var waited = Stopwatch.StartNew(); ; await Task.Delay(20, cancel))
        {
            try
            {
                return await RawClient.Connect(server.Port, Timeout, cancel);
            }
            catch (IOException) when (waited.Elapsed < TimeSpan.FromSeconds(60))
            {
                // The connection was refused.
            }
        }
    }

    /// <summary>Writes enough data to fill more than two journal segments, so that the server has to open new files.</summary>
    private static async Task WriteSegments(RawClient client, string path, CancellationToken cancel)
    {
        Assert.Equal(0, (await client.Create(path, [], 0, cancel)).Error);
        for (var i = 0; i < 25; i++)
            Assert.Equal(0, (await client.Set(path, new byte[500_000], cancel)).Error);
    }

    private static async Task Limit(ServerProcess server, int descriptors, CancellationToken cancel)
    {
        using var limit = Process.Start("prlimit", ["--pid", server.Id.ToString(CultureInfo.InvariantCulture), $"--nofile={descriptors}:"]);
        await limit.WaitForExitAsync(cancel);
        Assert.Equal(0, limit.ExitCode);
    }
}
