using Quorate.Hosts.Embedded;
using Quorate.Hosts.Tcp;
using Quorate.Kernel;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// Tests that the server makes its data files accessible only to their owner, and warns about secrets that other users can read.
/// </summary>
public sealed class PrivateFilesTests : IDisposable
{
    private const UnixFileMode Others = (UnixFileMode)0b111_111;

    private readonly TempFolder _folder = new();

    public PrivateFilesTests() => Assert.SkipWhen(OperatingSystem.IsWindows(), "files get the permissions of their folder");

    public void Dispose() => _folder.Dispose();

    /// <summary>Returns the paths under a directory, including the directory itself, that have any group or other permission bit.</summary>
    internal static string[] OpenToOthers(string folder) =>
        [.. Directory.EnumerateFileSystemEntries(folder, "*", SearchOption.AllDirectories).Append(folder)
            .Where(static path => !OperatingSystem.IsWindows() && (File.GetUnixFileMode(path) & Others) != 0)];

    [Theory]
    [InlineData("ssl.trustStore.location"), InlineData("ssl.quorum.trustStore.location"), InlineData("quorate.digestFile")]
    public void A_world_writable_trust_store_or_digest_file_causes_a_warning(string key)
    {
        var file = _folder.Write("file", "");
        SetMode(file, UnixFileMode.UserRead | UnixFileMode.OtherWrite);
        Assert.Contains("can modify this file", SecretExposure.Check(new(key, file, "zoo.cfg:1"), ".")?.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_server_creates_its_directories_and_files_with_owner_only_permissions()
    {
        var (data, logs) = (_folder["new/data"], _folder["new/logs"]);
        await using (await RunningServer.Start(data, TestContext.Current.CancellationToken, options => options with { DataLogDir = logs }))
            Assert.Empty(OpenToOthers(_folder["new"]));
        Assert.NotEmpty(Directory.GetFiles(logs, "journal-*"));
        Assert.Empty(OpenToOthers(_folder["new"]));
    }

    [Fact]
    public async Task The_control_socket_is_private_from_the_moment_it_is_created()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "only Linux creates the file with the socket's mode");
        var cancel = TestContext.Current.CancellationToken;
        var changed = new List<string?>();
        var sawAll = new TaskCompletionSource();
        using var watcher = new FileSystemWatcher(_folder.Path) { NotifyFilter = NotifyFilters.Attributes | NotifyFilters.DirectoryName };
        watcher.Changed += (_, change) => changed.Add(change.Name);
        watcher.Created += (_, change) => _ = change.Name == "end" && sawAll.TrySetResult();
        watcher.EnableRaisingEvents = true;

        await using (await RunningServer.Start(_folder.Path, cancel))
            Assert.Empty(OpenToOthers(_folder.Path));
        Directory.CreateDirectory(_folder["end"]);   // events arrive in order
        await sawAll.Task.WaitAsync(cancel);
        Assert.DoesNotContain("quorate.sock", changed);
    }

    [Fact]
    public async Task A_world_readable_data_directory_is_made_private_at_startup_with_a_warning()
    {
        var cancel = TestContext.Current.CancellationToken;
        var data = _folder["data"];
        await using (await RunningServer.Start(data, cancel))
            Assert.Empty(OpenToOthers(data));
        foreach (var file in Directory.GetFiles(data))
            SetMode(file, (UnixFileMode)0b110_100_100);
        SetMode(data, (UnixFileMode)0b111_101_101);
        var log = new LogLines();
        await using (await RunningServer.Start(data, cancel, log: log))
            Assert.Empty(OpenToOthers(data));
        Assert.Contains($"Warning: dataDir={data}: other users", await log.Has("other users", cancel), StringComparison.Ordinal);
        log = new();
        await using (await RunningServer.Start(data, cancel, log: log))
            Assert.DoesNotContain(log.All, line => line.Contains("other users", StringComparison.Ordinal));
    }

    [Fact]
    public void A_sticky_world_writable_directory_keeps_its_mode_but_its_files_are_made_private()
    {
        SetMode(_folder.Path, (UnixFileMode)0b1_111_111_111);
        SetMode(_folder.Write("superblock", ""), (UnixFileMode)0b110_100_100);
        Assert.Contains("can create files there", PrivateFiles.Tighten(_folder.Path, "dataDir")?.Text, StringComparison.Ordinal);
        Assert.Equal([_folder.Path], OpenToOthers(_folder.Path));
    }

    [Theory]
    [InlineData("boot.log"), InlineData("snapshot-2024.tar"), InlineData("journal-export"), InlineData("quorate.log")]
    [InlineData(".hidden"), InlineData("database/log"), InlineData("version-2/log.1")]
    public void A_directory_with_another_programs_file_keeps_its_mode_and_only_the_servers_files_are_made_private(string other)
    {
        string[] own = ["superblock", "snapshot-0000000000000001", "quorate.journal-id", "quorate.pid", "set-aside/superblock"];
        OpenToAll([other, .. own]);
        var note = PrivateFiles.Tighten(_folder.Path, "dataDir");
        string[] open = [_folder.Path, _folder[other.Split('/')[0]], _folder[other], _folder["set-aside/superblock"]];
        Assert.Equal(open.Distinct().Order(StringComparer.Ordinal), OpenToOthers(_folder.Path).Order(StringComparer.Ordinal));
        Assert.DoesNotContain($"chown -R USER {_folder.Path} ", $"{note!.Text} ", StringComparison.Ordinal);
    }

    [Fact]
    public void A_directory_that_also_has_myid_and_lost_and_found_is_made_private_but_they_keep_their_modes()
    {
        OpenToAll("superblock", "myid", "lost+found/1");
        PrivateFiles.Tighten(_folder.Path, "dataDir");
        Assert.Equal(
            [_folder["lost+found"], _folder["lost+found/1"], _folder["myid"]], OpenToOthers(_folder.Path).Order(StringComparer.Ordinal));
    }

    [Fact]
    public void A_shared_directory_in_which_all_users_can_replace_files_causes_a_warning()
    {
        OpenToAll("other");
        SetMode(_folder.Path, (UnixFileMode)0b111_111_111);
        Assert.Contains("can create files there", PrivateFiles.Tighten(_folder.Path, "dataDir")?.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_file_handle_stays_open_after_its_stream_is_garbage_collected()
    {
        var handle = PrivateFiles.Open(_folder["file"], FileMode.CreateNew, FileShare.ReadWrite).SafeFileHandle;
        GC.Collect();
        GC.WaitForPendingFinalizers();
        RandomAccess.Write(handle, "a"u8, 0);
        handle.Dispose();
        Assert.Equal("a", File.ReadAllText(_folder["file"]));
    }

    [Theory]
    [InlineData("quorate.peerSecret", "0123456789abcdef", "set quorate.peerSecretFile")]
    [InlineData("ssl.keyStore.password", "secret", "set ssl.keyStore.passwordPath")]
    public void A_secret_on_the_command_line_causes_a_warning(string key, string value, string remedy)
    {
        foreach (var option in (string?[])[null, "--set"])
        {
            var note = Assert.Single(new ZooConfig().AddOption(key, value, option).Build().Notes,
                note => note.Text.Contains("command line", StringComparison.Ordinal));
            Assert.Contains(remedy, note.Text, StringComparison.Ordinal);
            Assert.DoesNotContain(value, note.Text, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void A_secret_that_others_can_read_causes_a_warning()
    {
        var secret = _folder.Write("secret", "0123456789abcdef");
        var config = _folder.Write(
            "zoo.cfg", $"dataDir={PropertiesFile.Quote(_folder.Path)}\nclientPort=2181\n"
            + $"quorate.peerSecretFile={PropertiesFile.Quote(secret)}\nssl.keyStore.password=x\n");
        foreach (var (others, warnings) in new[] { (UnixFileMode.OtherRead, 2), (UnixFileMode.None, 0) })
        {
            SetMode(secret, UnixFileMode.UserRead | others);
            SetMode(config, UnixFileMode.UserRead | others);
            var notes = new ZooConfig().AddFile(config).Build().Notes;
            Assert.Equal(warnings, notes.Count(static note => note.Text.Contains("every user", StringComparison.Ordinal)));
        }
    }

    [Fact]
    public void A_server_rejects_a_dataLogDir_that_does_not_hold_its_current_journal()
    {
        var (data, logs, other) = (_folder["data"], _folder["logs"], _folder["other"]);
        new DataFolder(data, logs).Dispose();
        _folder.Write("data/superblock", "");
        var journal = DiskFiles.NameOf(new(DiskFileKind.Journal, 1));
        _folder.Write($"logs/{journal}", "");
        foreach (var wrong in (string[])[data, other])
        {
            var refusal = Assert.Throws<StartRefusedException>(() => new DataFolder(data, wrong));
            Assert.Contains($"is in {logs}, not in {wrong}. Set dataLogDir={logs}", refusal.Message, StringComparison.Ordinal);
        }
        new DataFolder(data, logs).Dispose();
        foreach (var file in (string[])[journal, "quorate.journal-id"])
            File.Copy(_folder[$"logs/{file}"], _folder[$"other/{file}"]);
        new DataFolder(data, other).Dispose();
        // The data directory now uses the journal in "other", so the original in "logs" is stale and must be rejected.
        Assert.Throws<StartRefusedException>(() => new DataFolder(data, logs));
        Directory.Delete(other, recursive: true);                                  // simulates an unmounted journal volume
        Assert.Throws<StartRefusedException>(() => new DataFolder(data, data));
        var lost = Assert.Throws<StartRefusedException>(() => new DataFolder(data, other));
        Assert.Contains($"no longer in {other}. Mount", lost.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void An_empty_data_directory_does_not_claim_another_servers_journal_directory()
    {
        new DataFolder(_folder["data"], _folder["logs"]).Dispose();
        _folder.Write("data/superblock", "");
        new DataFolder(_folder["empty"], _folder["logs"]).Dispose();
        new DataFolder(_folder["data"], _folder["logs"]).Dispose();
    }

    /// <summary>Creates files that all users can read, in directories that all users can enter.</summary>
    private void OpenToAll(params string[] files)
    {
        foreach (var file in files)
        {
            SetMode(Directory.CreateDirectory(Path.GetDirectoryName(_folder[file])!).FullName, (UnixFileMode)0b111_101_101);
            SetMode(_folder.Write(file, ""), (UnixFileMode)0b110_100_100);
        }
    }

    private static void SetMode(string path, UnixFileMode mode)
    {
        if (!OperatingSystem.IsWindows())
            File.SetUnixFileMode(path, mode);
    }
}
