namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>Tests that a server refuses to start if a missing or wrong dataLogDir would leave it without its journal.</summary>
[Slow]
public sealed class JournalFolderTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact(Timeout = 300_000)]
    public async Task A_server_starts_only_if_dataLogDir_points_to_its_current_journal()
    {
        using var folder = new TempFolder();
        var (logs, moved, empty) = (folder["logs"], folder["moved"], folder["empty"]);
        await using var server = new QuorateProcess(new Dictionary<string, string>(ServerSettings.LongSessions) { ["dataLogDir"] = logs });
        await Write(server, "/before");
        // A clean shutdown writes a snapshot. /late is created afterwards, so it exists only in the journal.
        Assert.Equal(0, await server.Terminate(TestContext.Current.CancellationToken));
        await Write(server, "/late");
        await server.Kill();

        await IsRefused(server, server.Data, $"is in {logs}, not in {server.Data}");
        await IsRefused(server, empty, $"is in {logs}, not in {empty}");
        Directory.Move(logs, moved);
        // The configured dataLogDir no longer holds the journal, as if its volume were not mounted.
        await IsRefused(server, logs, $"is no longer in {logs}");

        Copy(moved, logs);
        server.Configure("dataLogDir", moved);
        await server.Start(Cancel);
        await Holds(server, "/before", "/late");
        await server.Kill();
        await IsRefused(server, logs, $"is in {moved}, not in {logs}");
    }

    [Fact(Timeout = 300_000)]
    public async Task The_journal_can_move_with_the_data_directory_or_to_a_separate_dataLogDir()
    {
        using var folder = new TempFolder();
        var logs = folder["logs"];
        await using var server = new QuorateProcess(ServerSettings.LongSessions);
        await Write(server, "/a");
        await server.Kill();
        server.Configure("dataLogDir", server.Data);
        await server.Start(TestContext.Current.CancellationToken);
        await Holds(server, "/a");
        await server.Kill();

        await IsRefused(server, logs, $"is in {server.Data}, not in {logs}");
        var data = folder["data"];
        Directory.Move(server.Data, data);
        server.Configure("dataDir", data);
        server.Configure("dataLogDir", data);
        await Write(server, "/b");
        await server.Kill();

        foreach (var name in Directory.GetFiles(data).Select(static file => Path.GetFileName(file)))
            if (name.StartsWith("journal-", StringComparison.Ordinal) || name is "tailmark" or "quorate.journal-id")
                File.Move(Path.Combine(data, name), Path.Combine(logs, name), overwrite: true);
        server.Configure("dataLogDir", logs);
        await server.Start(Cancel);
        await Holds(server, "/a", "/b");
    }

    [Fact(Timeout = 300_000)]
    public async Task A_dataLogDir_is_not_mistaken_for_a_corrupt_data_directory()
    {
        using var folder = new TempFolder();
        var (logs, cancel) = (folder["logs"], TestContext.Current.CancellationToken);
        await using var server = new QuorateProcess(new Dictionary<string, string> { ["dataLogDir"] = logs });
        await Write(server, "/a");
        await server.Kill();
        // Delete the tail mark file, so that the commands must recognize a dataLogDir by its journal segments alone.
        File.Delete(Path.Combine(logs, "tailmark"));
        string[][] commands =
        [
            ["inspect", logs], ["snapshot", logs, "--to", folder["backup"]], ["export", logs, "--to", folder["export"]],
            ["history", "/a", "--dir", logs], ["status", "--dir", logs], ["serve", "--dataDir", logs],
        ];
        foreach (var command in commands)
            Assert.Contains("is a server's dataLogDir", (await QuorateProcess.Run(cancel, command)).Errors, StringComparison.Ordinal);
    }

    [Fact(Timeout = 300_000)]
    public async Task A_symlinked_journal_segment_is_rejected_with_advice_to_move_it_back()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "links need a privilege");
        using var folder = new TempFolder();
        var cancel = TestContext.Current.CancellationToken;
        await using var server = new QuorateProcess(new Dictionary<string, string>());
        await Write(server, "/a");
        await server.Kill();
        var segment = Directory.GetFiles(server.Data, "journal-*").Min()!;
        File.Move(segment, folder["moved"]);
        File.CreateSymbolicLink(segment, folder["moved"]);
        var (_, _, errors) = await QuorateProcess.Run(cancel, "serve", server.Config);
        Assert.Matches("one of this server's files, replace the link with it.* Remove the link only if", errors);
        File.Move(folder["moved"], segment, overwrite: true);
        await server.Start(cancel);
        Assert.Equal(0, (await QuorateProcess.Run(cancel, "get", "/a", "--dir", server.Data)).Code);
    }

    private static async Task Write(QuorateProcess server, string path)
    {
        await server.Start(Cancel);
        using var client = await RawClient.Connect(server, 60_000, Cancel);
        Assert.Equal(0, (await client.Create(path, "x"u8.ToArray(), 0, Cancel)).Error);
    }

    private static async Task Holds(QuorateProcess server, params string[] paths)
    {
        using var client = await RawClient.Connect(server, 60_000, Cancel);
        foreach (var path in paths)
            Assert.Equal(0, (await client.Exists(path, Cancel)).Error);
    }

    private static async Task IsRefused(QuorateProcess server, string dataLogDir, string why)
    {
        server.Configure("dataLogDir", dataLogDir);
        server.Launch();
        Assert.Equal(1, await server.Ended(Cancel));
        Assert.True(await server.Prints(why, TimeSpan.FromSeconds(10), Cancel), server.Output);
    }

    private static void Copy(string from, string to)
    {
        Directory.CreateDirectory(to);
        foreach (var file in Directory.GetFiles(from))
            File.Copy(file, Path.Combine(to, Path.GetFileName(file)), overwrite: true);
    }
}
