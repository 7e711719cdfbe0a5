using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.EndToEnd.Commands;

/// <summary>
/// Tests that the <c>quorate hook</c> commands, which the Helm chart and the Compose file run, never destroy data. Their normal use is
/// covered by tests/kubernetes.
/// </summary>
[Slow]
public sealed class HookTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_backup_hook_prunes_old_scheduled_backups_only_after_backing_up_a_running_server()
    {
        using var data = new TempFolder();
        using var backups = new TempFolder();
        backups.Write("2001-01-01-000000.backup", "");
        string[] kept = [backups.Write("1-mine.backup", ""), backups.Write("2999-01-01-000000.backup", "")];
        await using (await RunningServer.Start(data.Path, Cancel))
            Assert.Equal(0, await Hook("back-up", data.Path, backups.Path, "2"));

        Assert.Equal(1, await Hook("back-up", data.Path, backups.Path, "1"));

        Assert.All(kept, static file => Assert.True(File.Exists(file)));
        var made = Assert.Single(Directory.GetFiles(backups.Path).Except(kept));
        Assert.Equal(0, (await QuorateProcess.Run(Cancel, "inspect", made)).Code);
    }

    [Fact]
    public async Task The_retire_hook_moves_a_data_directory_aside_only_if_its_server_is_stopped()
    {
        using var volume = new TempFolder();
        await using (await RunningServer.Start(volume["data"], Cancel))
            Assert.Equal(1, await Hook("retire", volume["data"], "0"));

        Assert.Equal(0, await Hook("retire", volume["data"], "0"));

        var retired = Assert.Single(Directory.GetDirectories(volume.Path));
        Assert.NotEqual(volume["data"], retired);
        Assert.Equal(0, (await QuorateProcess.Run(Cancel, "inspect", retired)).Code);
    }

    [Fact]
    public async Task The_make_secret_hook_writes_a_random_secret_and_never_overwrites_it()
    {
        using var folder = new TempFolder();
        var first = await Make("one");
        Assert.Equal(first, await Make("one"));
        Assert.NotEqual(first, await Make("other"));

        async Task<string> Make(string name)
        {
            Assert.Equal(0, await Hook("make-secret", folder[name]));
            return await File.ReadAllTextAsync(folder[name], Cancel);
        }
    }

    private static async Task<int> Hook(params string[] arguments) => (await QuorateProcess.Run(Cancel, ["hook", .. arguments])).Code;
}
