using System.Globalization;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

public class DataFolderTests
{
    [Fact]
    public void Missing_data_and_journal_directories_are_created()
    {
        using var folder = new TempFolder();
        using var data = new DataFolder(folder["a/b"], folder["log"]);
        Assert.True(Directory.Exists(folder["a/b"]));
        Assert.True(Directory.Exists(folder["log"]));
    }

    [Fact]
    public void A_symlink_to_an_unmounted_volume_is_rejected_with_advice_to_mount_it()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "needs links");
        using var folder = new TempFolder();
        File.CreateSymbolicLink(folder["data"], folder["volume"]);
        var refusal = Assert.Throws<StartRefusedException>(() => new DataFolder(folder["data"], folder["data"]));
        Assert.Contains("Mount its device", refusal.Message, StringComparison.Ordinal);
        Directory.CreateDirectory(folder["volume"]);
        using var data = new DataFolder(folder["data"], folder["data"]);
    }

    [Fact]
    public void A_second_server_on_the_same_data_directory_is_rejected_with_the_pid_of_the_first()
    {
        using var folder = new TempFolder();
        using var first = new DataFolder(folder.Path, folder.Path);
        var refusal = Assert.Throws<StartRefusedException>(() => new DataFolder(folder.Path, folder.Path));
        var holder = Environment.ProcessId.ToString(CultureInfo.InvariantCulture);
        Assert.Contains($"is in use by another server, process {holder}.", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_data_directory_stays_locked_even_if_its_lock_file_is_deleted()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "only Linux locks the folder itself");
        using var folder = new TempFolder();
        using (new DataFolder(folder["a"], folder["log"]))
        {
            Array.ForEach(Directory.GetFiles(folder.Path, "*", SearchOption.AllDirectories), File.Delete);
            Assert.NotNull(FolderHolder.Of(folder["a"]));
            foreach (var (data, log) in ((string, string)[])[("a", "a"), ("b", "log")])
                Assert.Matches(
                    "is in use", Assert.Throws<StartRefusedException>(() => new DataFolder(folder[data], folder[log])).Message);
        }
        Assert.Null(FolderHolder.Of(folder["a"]));
    }

    /// <summary>
    /// Simulates a lazy unmount (<c>umount -l</c>), after which the data directory's path points to an empty directory instead of the one
    /// that the server locked.
    /// </summary>
    [Fact]
    public void Writes_fail_if_the_locked_data_directory_has_been_replaced()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "only Linux locks the folder itself");
        using var folder = new TempFolder();
        using var data = new DataFolder(folder["a"], folder["a"]);
        using var files = new DiskFiles(data.Path, data.LogPath, 0, TimeSpan.MaxValue, new LogLines()) { Folders = data };
        Directory.Move(folder["a"], folder["b"]);
        Directory.CreateDirectory(folder["a"]);
        Assert.Equal(Kernel.DiskOutcome.Failed, files.Write(new(Kernel.DiskFileKind.Journal, 1), 0, [new byte[1]]));
        Assert.Empty(Directory.GetFiles(folder["a"]));
    }

    [Fact]
    public void Two_servers_cannot_share_a_dataLogDir()
    {
        using var folder = new TempFolder();
        using var first = new DataFolder(folder["a"], folder["log"]);
        var refusal = Assert.Throws<StartRefusedException>(() => new DataFolder(folder["b"], folder["log"]));
        Assert.StartsWith("dataLogDir=", refusal.Message, StringComparison.Ordinal);
        using var free = new DataFolder(folder["b"], folder["b"]);
    }

    [Fact]
    public void A_data_directory_can_be_locked_again_after_its_lock_is_released()
    {
        using var folder = new TempFolder();
        new DataFolder(folder.Path, folder.Path).Dispose();
        new DataFolder(folder.Path, folder.Path).Dispose();
    }

    [Theory]
    [InlineData("data")]
    [InlineData("log")]
    public void A_directory_with_unimported_ZooKeeper_data_is_rejected_with_the_import_command(string where)
    {
        using var folder = new TempFolder();
        Directory.CreateDirectory(folder[$"{where}/version-2"]);
        File.WriteAllText(folder[$"{where}/version-2/log.1"], "");
        var refusal = Assert.Throws<StartRefusedException>(() => new DataFolder(folder["data"], folder["log"]));
        var command = $"quorate import {ShellText.Quoted(folder["data"])} --dataLogDir {ShellText.Quoted(folder["log"])}";
        Assert.EndsWith(command, refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("volume", "volume/quorate"), InlineData("volume/data", "volume"), InlineData("volume", "volume/version-2")]
    public async Task A_server_does_not_start_empty_if_ZooKeeper_data_is_in_a_parent_or_child_directory(string ofZooKeeper, string dataDir)
    {
        using var folder = new TempFolder();
        Directory.CreateDirectory(folder[$"{ofZooKeeper}/version-2"]);
        folder.Write($"{ofZooKeeper}/version-2/snapshot.0", "");
        var cancel = TestContext.Current.CancellationToken;

        var refusal = await Assert.ThrowsAsync<StartRefusedException>(() => RunningServer.Start(folder[dataDir], cancel));

        var command = $"quorate import {ShellText.Quoted(folder[ofZooKeeper])} --to {ShellText.Quoted(folder[dataDir])}";
        Assert.Contains(command, refusal.Message, StringComparison.Ordinal);
        Assert.Contains("deliberately start with an empty tree, rename version-2", refusal.Message, StringComparison.Ordinal);
        Directory.Move(folder[$"{ofZooKeeper}/version-2"], folder[$"{ofZooKeeper}/former"]);
        await using var server = await RunningServer.Start(folder[dataDir], cancel);
    }

    [Fact]
    public void Nearby_ZooKeeper_data_is_tolerated_during_an_import_after_an_import_or_in_a_sibling_directory()
    {
        using var folder = new TempFolder();
        Directory.CreateDirectory(folder["volume/version-2"]);
        folder.Write("volume/version-2/log.1", "");
        DataFolder.Fresh(folder["volume/quorate"], "import", source: folder["volume"]).Dispose();
        folder.Write("volume/quorate/superblock", "");
        EmptyStart.RefuseDataNearby(folder["volume/quorate"], folder["volume/quorate"], isMember: false);
        EmptyStart.RefuseDataNearby(folder["sibling"], folder["sibling"], isMember: false);
    }

    [Fact]
    public void An_imported_folder_is_accepted_although_ZooKeepers_files_are_still_there()
    {
        using var folder = new TempFolder();
        Directory.CreateDirectory(folder["version-2"]);
        folder.Write("version-2/snapshot.0", "");
        folder.Write("superblock", "");
        using var data = new DataFolder(folder.Path, folder.Path);
    }

    [Fact]
    public void A_data_directory_that_cannot_be_created_prevents_startup()
    {
        using var folder = new TempFolder();
        folder.Write("file", "");
        var refusal = Assert.Throws<StartRefusedException>(() => new DataFolder(folder["file/data"], folder["file/data"]));
        Assert.Contains("cannot be created", refusal.Message, StringComparison.Ordinal);
    }
}
