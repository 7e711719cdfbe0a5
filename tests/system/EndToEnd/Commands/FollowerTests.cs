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

    [Fact(Timeout = 300_000)]
    public async Task The_first_write_retires_ZooKeepers_files_in_both_directories_so_that_they_cannot_be_imported_again()
    {
        var cancel = TestContext.Current.CancellationToken;
        var logs = Directory.CreateDirectory(Path.Combine(_member.Folder, "logs", "version-2")).Parent!.FullName;
        File.Move(InData("version-2/log.1"), Path.Combine(logs, "version-2", "log.1"));
        Directory.CreateDirectory(InData("version-2.imported"));
        _member.Configure("dataLogDir", logs);
        Assert.Equal(0, (await QuorateProcess.Run(cancel, "import", _member.Config, "--no-wait")).Code);
        await WriteAndStop();

        Assert.True(File.Exists(InData("version-2")) && File.Exists(Path.Combine(logs, "version-2")));
        Assert.Equal(Vectors.Bytes("snapshot.0"), File.ReadAllBytes(InData("version-2.imported-2/snapshot.0")));
        Assert.Equal(Vectors.Bytes("log.1"), File.ReadAllBytes(Path.Combine(logs, "version-2.imported", "log.1")));
        File.Delete(InData("quorate.taken-over"));
        Vectors.Says("has already replaced ZooKeeper", (await QuorateProcess.Run(cancel, "import", "--follow", _member.Config)).Errors);
    }

    [Fact(Timeout = 300_000)]
    public async Task The_source_of_an_import_into_another_directory_is_not_retired_even_if_it_holds_the_journal()
    {
        var cancel = TestContext.Current.CancellationToken;
        var target = Path.Combine(_member.Folder, "new");
        Assert.Equal(0, (await QuorateProcess.Run(cancel, "import", _member.Config, "--to", target, "--no-wait")).Code);
        var source = _member.Data;
        _member.Configure("dataLogDir", source);
        _member.Configure("dataDir", target);
        await WriteAndStop();
        Assert.True(File.Exists(Path.Combine(source, "version-2", "snapshot.0")));
    }

    [Fact(Timeout = 300_000)]
    public async Task Status_reports_ZooKeeper_files_that_cannot_be_retired_until_they_are_moved_away()
    {
        var cancel = TestContext.Current.CancellationToken;
        Assert.SkipUnless(OperatingSystem.IsLinux(), "status needs a Unix socket");
        Assert.Equal(0, (await QuorateProcess.Run(cancel, "import", _member.Config, "--no-wait")).Code);
        await _member.Start(cancel);
        File.WriteAllBytes(InData("version-2/log.17"), new LogFile().SetData(0x17, "/", "later", 1).Bytes());
        using (var session = new RawSession(_member.Port, 60_000))
            session.Create("/of-quorate");
        for (var status = ""; !status.Contains("zookeeper-not-retired", StringComparison.Ordinal);)
            status = (await QuorateProcess.Run(cancel, "status", _member.Config)).Output;
        Directory.Move(InData("version-2"), Path.Combine(_member.Folder, "moved"));
        while (!File.Exists(InData("version-2")))
            await Task.Delay(20, cancel);
    }

    [Fact(Timeout = 300_000)]
    public async Task The_dry_run_and_the_importer_fail_if_the_journal_does_not_fit()
    {
        var cancel = TestContext.Current.CancellationToken;
        Assert.SkipUnless(OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess, "mounting a small volume needs root on Linux");
        var quorate = string.Join(' ', QuorateProcess.Words);
        var script = $"""
            cp -a data saved; mount -t tmpfs -o size=40m tmpfs data; cp -a saved/. data
            echo preAllocSize=65536 >> zoo.cfg
            for mode in dry-run follow; do
                if {quorate} import --$mode zoo.cfg > output 2>&1; then exit 1; fi
                grep 'The takeover needs' output
            done
            echo {Script.Verdict}
            """;
        await Script.RunToVerdict(new("unshare", ["-m", "bash", "-exc", script]) { WorkingDirectory = _member.Folder }, cancel);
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

    private async Task WriteAndStop()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "the server is stopped with a signal");
        await _member.Start(Cancel);
        using (var session = new RawSession(_member.Port, 60_000))
            session.Create("/of-quorate");
        Assert.Equal(0, await _member.Terminate(Cancel));
    }

    private async Task TakeOver() => Assert.Equal(0, (await QuorateProcess.Run(Cancel, "import", "--take-over", _member.Config)).Code);

    private string InData(string name) => Path.Combine(_member.Data, name);
}
