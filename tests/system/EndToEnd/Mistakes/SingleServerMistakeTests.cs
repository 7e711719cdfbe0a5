using Quorate.Hosts.Embedded;
using Quorate.Hosts.Tcp;
using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.EndToEnd.Mistakes;

/// <summary>Tests operator mistakes that can be reproduced with a single server.</summary>
[Slow]
public sealed class SingleServerMistakeTests : IDisposable
{
    private readonly TempFolder _folder = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Swapped_dataDir_and_dataLogDir_are_rejected()
    {
        var (data, journal) = (_folder["data"], _folder["journal"]);
        new DataFolder(data, journal).Dispose();
        _folder.Write("data/superblock", "");
        var refusal = Assert.Throws<StartRefusedException>(() => new DataFolder(journal, data).Dispose());
        Assert.Contains("swap them back", refusal.Message, StringComparison.Ordinal);
        new DataFolder(data, journal).Dispose();
    }

    [Theory]
    [InlineData("volume/data/data", "volume/data"), InlineData("volume", "volume/data")]
    [InlineData("volume/data/old", "volume/old"), InlineData("volume", "elsewhere")]
    public void Startup_detects_data_one_level_above_or_below_dataDir(string found, string movedTo)
    {
        var data = _folder["volume/data"];
        Array.ForEach([found, movedTo], it => Directory.CreateDirectory(_folder[it]));
        var superblock = _folder.Write($"{found}/superblock", "");
        var refusal = Assert.Throws<StartRefusedException>(() => new DataFolder(data, data).Dispose());
        Assert.Contains($"but {Path.GetFullPath(_folder[found])} has one", refusal.Message, StringComparison.Ordinal);
        File.Move(superblock, _folder[$"{movedTo}/superblock"]);
        new DataFolder(data, data).Dispose();
    }

    [Theory]
    [InlineData("my data"), InlineData("it's $HOME; `id` \"a\" * \\ !")]
    public async Task The_suggested_command_for_a_missing_myid_quotes_its_path_for_the_shell(string name)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "needs sh");
        var data = Directory.CreateDirectory(Path.Combine(_folder[name], "data")).FullName;
        var config = new ZooConfig().AddFile(_folder.Write("zoo.cfg", "server.1=127.0.0.1:1:2;3\nserver.2=127.0.0.1:4:5;6\n"));
        config.AddOption("dataDir", data, null);
        var advice = Assert.Throws<StartRefusedException>(() => config.Build()).Message.Split("as in: ")[1].TrimEnd('.');
        Assert.Equal(0, (await Script.Run(new("sh", ["-c", advice]) { WorkingDirectory = _folder.Path }, Cancel)).Exit);
        Assert.Equal("N\n", await File.ReadAllTextAsync(Path.Combine(data, "myid"), Cancel));
    }

    [Fact]
    public async Task Command_errors_refer_to_command_line_options_instead_of_client_library_settings()
    {
        await using var server = await RunningServer.Start(_folder["data"], Cancel);
        var address = $"127.0.0.1:{server.Port}";
        Assert.Contains("a credential: it", await Errors("ls", "-s", address, "--wait", "120", "--auth", "a:b"), StringComparison.Ordinal);
        await Errors("create", "/a", "-s", address, "--wait", "120", "--acl", "ip:192.0.2.1:r");
        Assert.Contains("QUORATE_AUTH", await Errors("get", "/a", "-s", address, "--wait", "120"), StringComparison.Ordinal);
        Assert.Contains(" s (--wait).", await Errors("ls", "-s", "127.0.0.1:1", "--wait", "1"), StringComparison.Ordinal);

        static async Task<string> Errors(params string[] arguments) => (await QuorateProcess.Run(Cancel, arguments)).Errors;
    }

    [Fact(Timeout = 300_000)]
    public async Task SIGTERM_during_startup_exits_cleanly()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "needs signals");
        var config = _folder.Write(
            "zoo.cfg", $"dataDir={_folder["data"]}\nclientPort={ServerProcess.FreePort()}\nclientPortAddress=127.0.0.1\ninitLimit=5\n");
        using var server = new CommandProcess("serve", config);
        // Wait until startup has begun. The config sets initLimit because the server logs a note about it first.
        while (server.Output.Length == 0)
            await Task.Delay(1, TestContext.Current.CancellationToken);
        server.Signal(Signals.Terminate);
        Assert.Equal(0, await server.Exit(TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task A_dataDir_with_a_null_character_is_rejected() => Assert.Contains(
        "a directory path", (await QuorateProcess.Run(Cancel, "inspect", _folder.Write("zoo.cfg", @"dataDir=a\u0000"))).Errors,
        StringComparison.Ordinal);

    [Fact]
    public void A_directory_given_as_the_config_file_is_rejected() => Assert.Contains(
        "Specify a file", Assert.Throws<StartRefusedException>(() => new ZooConfig().AddFile(_folder.Path)).Message,
            StringComparison.Ordinal);
}
