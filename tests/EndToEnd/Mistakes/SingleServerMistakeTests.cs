using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Mistakes;

/// <summary>Mistakes that need no ensemble.</summary>
public sealed class SingleServerMistakeTests : IDisposable
{
    private readonly TempFolder _folder = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void The_folders_for_data_and_journal_are_swapped()
    {
        var (data, journal) = (_folder["data"], _folder["journal"]);
        new DataFolder(data, journal).Dispose();
        _folder.Write("data/superblock", "");
        var refusal = Assert.Throws<StartRefusedException>(() => new DataFolder(journal, data).Dispose());
        Assert.Contains("exchange their values", refusal.Message, StringComparison.Ordinal);
        new DataFolder(data, journal).Dispose();
    }

    [Theory]
    [InlineData("my data"), InlineData("it's $HOME; `id` \"a\" * \\ !")]
    public async Task A_shell_runs_the_advice_for_a_missing_myid_in_any_folder(string name)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "needs sh");
        var data = Directory.CreateDirectory(_folder[name]).FullName;
        var config = new ZooConfig().AddFile(_folder.Write("zoo.cfg", "server.1=127.0.0.1:1:2;3\nserver.2=127.0.0.1:4:5;6\n"));
        config.AddOption("dataDir", data, null);
        var advice = Assert.Throws<StartRefusedException>(() => config.Build()).Message.Split("as in: ")[1].TrimEnd('.');
        Assert.Equal(0, (await Script.Run(new("sh", ["-c", advice]) { WorkingDirectory = _folder.Path }, Cancel)).Exit);
        Assert.Equal("N\n", await File.ReadAllTextAsync(Path.Combine(data, "myid"), Cancel));
    }
}
