using System.Net;
using System.Net.Sockets;
using Quorate.Tests.Import;

namespace Quorate.Tests.EndToEnd.Commands;

/// <summary>
/// Tests <c>quorate import --follow</c> and <c>--dry-run</c> on recorded ZooKeeper data files. No ZooKeeper runs; where needed, plain TCP
/// listeners occupy its ports.
/// </summary>
[Slow]
public sealed class FollowerTests : IAsyncDisposable
{
    private const UnixFileMode Readable = (UnixFileMode)0b110_100_100, Open = (UnixFileMode)0b111_101_101;

    private readonly QuorateProcess _member = new(new Dictionary<string, string>());

    public FollowerTests()
    {
        Directory.CreateDirectory(InData("version-2"));
        foreach (var name in Vectors.Names)
            File.WriteAllBytes(InData($"version-2/{name}"), Vectors.Bytes(name));
    }

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _member.DisposeAsync();

    [Fact(Timeout = 300_000)]
    public async Task Import_follow_reports_ports_in_use_and_takes_over_despite_a_busy_admin_port()
    {
        var adminPort = ServerProcess.FreePort();
        _member.Configure("admin.serverPort", $"{adminPort}");
        using TcpListener clients = new(IPAddress.Loopback, _member.Port), admin = new(IPAddress.Loopback, adminPort);
        clients.Start();
        admin.Start();
        using var follower = new CommandProcess("import", "--follow", _member.Config);
        await Prints(follower, "Following");
        Vectors.Says("If this member has taken over before", follower.Output);
        var status = await QuorateProcess.Run(TestContext.Current.CancellationToken, "status", _member.Config);
        Vectors.Says("is following ZooKeeper", status.Errors);

        await TakeOver();
        await Prints(follower, $"Port {_member.Port} on 127.0.0.1 is in use");
        File.Delete(InData("quorate.take-over"));
        await Prints(follower, "takeover was canceled");
        await Prints(follower, "Following", times: 2);

        await TakeOver();
        clients.Stop();
        await Prints(follower, $"Port {adminPort} on 127.0.0.1 is in use");
        using (var session = new RawSession(_member.Port, 120_000))
            session.Create("/of-quorate");
        admin.Stop();
        using var probe = new HttpClient();
        for (var isOpen = false; !isOpen; await Task.Delay(20, Cancel))
            isOpen = await Answers(probe, new($"http://127.0.0.1:{adminPort}/commands/ruok"));
    }

    [Fact(Timeout = 300_000)]
    public async Task Import_follow_keeps_the_permissions_of_ZooKeepers_files()
    {
        if (OperatingSystem.IsWindows())
            return;
        await File.WriteAllTextAsync(InData("myid"), "1", TestContext.Current.CancellationToken);
        File.SetUnixFileMode(InData("myid"), Readable);
        File.SetUnixFileMode(_member.Data, Open);
        using var follower = new CommandProcess("import", "--follow", _member.Config);
        await Prints(follower, "Following");
        Assert.Equal((Open, Readable), (File.GetUnixFileMode(_member.Data), File.GetUnixFileMode(InData("myid"))));
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(InData("superblock")));
    }

    [Fact(Timeout = 300_000)]
    public async Task The_server_refuses_to_start_if_ZooKeeper_has_written_more_data_since_the_import()
    {
        Assert.Equal(0, (await QuorateProcess.Run(Cancel, "import", _member.Config, "--no-wait")).Code);
        File.WriteAllBytes(InData("version-2/log.17"), new LogFile().SetData(0x17, "/", "later", 1).Bytes());
        var (code, _, errors) = await QuorateProcess.Run(TestContext.Current.CancellationToken, "serve", _member.Config);
        Assert.Equal(1, code);
        Vectors.Says("wrote up to zxid 0x17", errors);
    }

    [Theory(Timeout = 300_000)]
    [InlineData("localSessionsEnabled=TRUE", "Local sessions")]
    [InlineData("java.security.auth.login.config=missing.conf", "missing.conf")]
    [InlineData("secureClientPort=2281\nssl.clientAuth=none\nssl.keyStore.location=missing.jks", "missing.jks")]
    public async Task A_dry_run_reports_settings_that_would_fail_startup_or_lose_sessions(string lines, string problem)
    {
        File.AppendAllLines(_member.Config, [lines]);
        var (code, output, _) = await QuorateProcess.Run(TestContext.Current.CancellationToken, "import", "--dry-run", _member.Config);
        Assert.Equal(1, code);
        Vectors.Says(problem, output);
    }

    private static async Task Prints(CommandProcess command, string text, int times = 1)
    {
        while (command.Output.Split(text).Length <= times)
        {
            Assert.DoesNotContain("quorate: ", command.Output, StringComparison.Ordinal);
            await Task.Delay(20, Cancel);
        }
    }

    private static async Task<bool> Answers(HttpClient client, Uri page)
    {
        try
        {
            using var response = await client.GetAsync(page, Cancel);
            return response.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }

    private async Task TakeOver() => Assert.Equal(0, (await QuorateProcess.Run(Cancel, "import", "--take-over", _member.Config)).Code);

    private string InData(string name) => Path.Combine(_member.Data, name);
}
