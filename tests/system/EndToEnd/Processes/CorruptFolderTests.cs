using System.Text.RegularExpressions;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>
/// Tests startup and recovery when a server's data files were corrupted or lost while it was down, or when it lacks the resources to load
/// them.
/// </summary>
[Slow]
public sealed class CorruptFolderTests
{
    [Fact(Timeout = 300_000)]
    public async Task A_corrupt_member_keeps_a_restorable_copy_of_its_files_until_it_has_been_repaired()
    {
        var cancel = TestContext.Current.CancellationToken;
        using var folder = new TempFolder();
        await using var trio = Trio.OfQuorate(Trio.KeepsLeader);
        await trio.Start(cancel);
        var corrupt = trio.Others(await trio.Leader(cancel))[0];
        using (var client = await RawClient.Connect(corrupt.Port, 60_000, cancel))
            foreach (var name in (string[])["/before", "/rotten", "/after", "/last"])
                Assert.Equal(0, (await client.Create(name, new byte[5000], 0, cancel)).Error);
        foreach (var member in trio.Members)
            await member.Kill();
        var journal = Directory.GetFiles(corrupt.Data, "journal-*").Max()!;
        var bytes = await File.ReadAllBytesAsync(journal, cancel);
        bytes[bytes.AsSpan().IndexOf("/rotten"u8)] ^= 1;
        await File.WriteAllBytesAsync(journal, bytes, cancel);

        corrupt.Launch();
        await trio.Logs("A copy of the corrupt files is in the set-aside directory", [corrupt], cancel);
        var copy = Path.Combine(corrupt.Data, "set-aside");
        var (code, report, _) = await QuorateProcess.Run(cancel, "inspect", copy);
        Assert.Equal(3, code);
        Assert.Contains("/after", report, StringComparison.Ordinal);
        var backup = await QuorateProcess.Run(cancel, "snapshot", copy, "--to", folder["backup"]);
        Assert.Equal(3, backup.Code);
        Assert.Contains("have lost entries", backup.Output, StringComparison.Ordinal);
        var restore = await QuorateProcess.Run(cancel, "restore", folder["backup"], "--to", folder["new"], "--unconfirmed", "--no-wait");
        Assert.Equal(0, restore.Code);
        Assert.Contains("/before", (await QuorateProcess.Run(cancel, "inspect", folder["new"], "--tree")).Output, StringComparison.Ordinal);

        foreach (var member in trio.Others(corrupt))
            member.Launch();
        await trio.Until(() => !Directory.Exists(copy), "the copy is deleted", cancel);
    }

    [Fact(Timeout = 300_000)]
    public async Task A_cluster_whose_tailmark_files_were_all_deleted_can_be_recovered_with_snapshot_and_restore()
    {
        var cancel = TestContext.Current.CancellationToken;
        using var folder = new TempFolder();
        await using var trio = Trio.OfQuorate(Trio.KeepsLeader);
        await trio.Start(cancel);
        var newest = await trio.Leader(cancel);
        Assert.Equal(0, (await QuorateProcess.Run(cancel, "create", "/kept", "yes", "--server", newest.Endpoint)).Code);
        foreach (var member in trio.Members)
        {
            await member.Kill();
            File.Delete(Path.Combine(member.Data, "tailmark"));
        }
        newest.Launch();
        await trio.Logs("it does not vote", [newest], cancel);
        await newest.Kill();

        Assert.Equal(3, (await QuorateProcess.Run(cancel, "snapshot", newest.Config, "--to", folder["backup"])).Code);
        foreach (var member in trio.Members)
        {
            Directory.Move(member.Data, member.Data + "-old");
            Directory.CreateDirectory(member.Data);
            File.Copy(Path.Combine(member.Data + "-old", "myid"), Path.Combine(member.Data, "myid"));
        }
        string[] restore = ["restore", folder["backup"], "--to", newest.Data, "--unconfirmed", "--no-wait"];
        Assert.Equal(0, (await QuorateProcess.Run(cancel, restore)).Code);
        await trio.Start(cancel);
        Assert.Equal("yes", (await QuorateProcess.Run(cancel, "get", "/kept", "--server", trio.Others(newest)[0].Endpoint)).Output);
    }

    [Fact(Timeout = 300_000)]
    public async Task A_single_server_missing_its_newest_journal_segment_can_only_be_restored_with_the_unconfirmed_option()
    {
        var cancel = TestContext.Current.CancellationToken;
        using var folder = new TempFolder();
        await using var server = new QuorateProcess(ServerSettings.LongSessions);
        // Each server start opens a new journal segment, so the two znodes end up in different segments.
        foreach (var name in (string[])["/kept", "/lost"])
        {
            await server.Start(cancel);
            using var client = await RawClient.Connect(server.Port, 60_000, cancel);
            Assert.Equal(0, (await client.Create(name, new byte[1], 0, cancel)).Error);
            await server.Kill();
        }
        File.Delete(Directory.GetFiles(server.Data, "journal-*").Max()!);

        server.Launch();
        Assert.NotEqual(0, await server.Ended(cancel));
        Assert.Contains("journal segment 2 is missing", server.Output, StringComparison.Ordinal);
        Assert.Equal(3, (await QuorateProcess.Run(cancel, "inspect", server.Data)).Code);

        Assert.Equal(3, (await QuorateProcess.Run(cancel, "snapshot", server.Data, "--to", folder["backup"])).Code);
        Assert.Equal(3, (await QuorateProcess.Run(cancel, "snapshot", server.Data, "--to", "-")).Code);
        Assert.Equal(1, (await QuorateProcess.Run(cancel, "snapshot", server.Data, "--to", folder["backup"], "--force")).Code);
        string[] restore = ["restore", folder["backup"], "--to", folder["new"], "--no-wait"];
        Assert.Contains("add --unconfirmed", (await QuorateProcess.Run(cancel, restore)).Errors, StringComparison.Ordinal);
        var withSessions = await QuorateProcess.Run(cancel, [.. restore, "--unconfirmed", "--keep-sessions"]);
        Assert.Contains("Omit --keep-sessions", withSessions.Errors, StringComparison.Ordinal);
        Assert.Equal(0, (await QuorateProcess.Run(cancel, [.. restore, "--unconfirmed"])).Code);
        Assert.Contains("/kept", (await QuorateProcess.Run(cancel, "inspect", folder["new"], "--tree")).Output, StringComparison.Ordinal);
    }

    [Fact(Timeout = 300_000)]
    public async Task A_server_whose_journal_and_tailmark_files_are_lost_refuses_to_start_until_restored_from_a_backup()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var server = new QuorateProcess(ServerSettings.LongSessions);
        await server.Start(cancel);
        Assert.Equal(0, (await QuorateProcess.Run(cancel, "create", "/kept", "yes", "--server", server.Endpoint)).Code);
        Assert.Equal(0, await server.Terminate(cancel));   // a clean shutdown writes a snapshot
        foreach (var file in Directory.GetFiles(server.Data, "journal-*").Append(Path.Combine(server.Data, "tailmark")))
            File.Delete(file);
        Assert.Contains("The tail mark is missing", (await QuorateProcess.Run(cancel, "serve", server.Config)).Errors);

        using var folder = new TempFolder();
        string[] snapshot = ["snapshot", server.Data, "--to", folder["backup"]];
        Assert.Contains("If the journal is permanently lost", (await QuorateProcess.Run(cancel, snapshot)).Errors);
        var backup = await QuorateProcess.Run(cancel, [.. snapshot, "--dataLogDir", server.Data]);
        Assert.Contains("may be missing acknowledged writes", backup.Errors, StringComparison.Ordinal);
        string[] restore = ["restore", folder["backup"], "--to", folder["new"], "--unconfirmed", "--no-wait"];
        Assert.Equal(0, (await QuorateProcess.Run(cancel, restore)).Code);
        server.Configure("dataDir", folder["new"]);
        await server.Start(cancel);
        Assert.Equal("yes", (await QuorateProcess.Run(cancel, "get", "/kept", "--server", server.Endpoint)).Output);
        await server.Kill();
    }

    [Fact(Timeout = 300_000)]
    public async Task After_snapshot_corruption_status_points_to_the_saved_copy_of_the_files_and_the_copy_can_be_restored()
    {
        var cancel = TestContext.Current.CancellationToken;
        using var folder = new TempFolder();
        await using var trio = Trio.OfQuorate(Trio.KeepsLeader);
        await trio.Start(cancel);
        var corrupt = trio.Others(await trio.Leader(cancel))[0];
        using (var client = await RawClient.Connect(corrupt.Port, 60_000, cancel))
            Assert.Equal(0, (await client.Create("/rescued", new byte[5000], 0, cancel)).Error);
        Assert.Equal(0, await corrupt.Terminate(cancel));
        foreach (var member in trio.Others(corrupt))
            await member.Kill();
        var snapshot = Assert.Single(Directory.GetFiles(corrupt.Data, "snapshot-*"));
        var bytes = await File.ReadAllBytesAsync(snapshot, cancel);
        bytes[bytes.Length / 2] ^= 1;
        await File.WriteAllBytesAsync(snapshot, bytes, cancel);

        corrupt.Launch();
        var copy = Path.Combine(corrupt.Data, "set-aside");
        await trio.Until(
            async () => Regex.IsMatch(
                (await QuorateProcess.Run(cancel, "status", "--dir", corrupt.Data)).Output, $"files-set-aside: .*{Regex.Escape(copy)}"),
            "status names the copy", cancel);
        Assert.Equal(0, (await QuorateProcess.Run(cancel, "snapshot", copy, "--to", folder["backup"])).Code);
        var restore = await QuorateProcess.Run(cancel, "restore", folder["backup"], "--to", folder["new"], "--unconfirmed", "--no-wait");
        Assert.Equal(0, restore.Code);
        var tree = await QuorateProcess.Run(cancel, "inspect", folder["new"], "--tree");
        Assert.Contains("/rescued", tree.Output, StringComparison.Ordinal);
    }

    [Fact(Timeout = 300_000)]
    public async Task Startup_without_enough_file_descriptors_fails_with_a_remedy()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "there are no descriptors");
        var cancel = TestContext.Current.CancellationToken;
        await using var server = new LimitedProcess(new Dictionary<string, string>(), descriptors: 300);
        await server.Start(cancel);
        await server.Kill();
        for (var number = 100; number < 400; number++)
            await File.WriteAllBytesAsync(Path.Combine(server.Data, $"journal-{number:x16}"), [], cancel);
        var files = Directory.GetFiles(server.Data, "journal-*");
        server.Launch();
        Assert.Equal(1, await server.Ended(cancel));
        Assert.Contains("ulimit -n", server.Output, StringComparison.Ordinal);
        Assert.Equal(files, Directory.GetFiles(server.Data, "journal-*"));
    }

    [Fact(Timeout = 300_000)]
    public async Task Startup_without_enough_memory_fails_and_names_the_file_and_the_remedy()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var server = new QuorateProcess(new Dictionary<string, string>());
        await server.Start(cancel);
        using (var client = await RawClient.Connect(server.Port, 60_000, cancel))
            for (var i = 0; i < 40; i++)
                Assert.Equal(0, (await client.Create($"/n{i}", new byte[1_000_000], 0, cancel)).Error);
        Assert.Equal(0, await server.Terminate(cancel));
        server.Variables["DOTNET_GCHeapHardLimit"] = "2000000";   // 32 MiB, in hexadecimal
        server.Launch();
        Assert.Equal(1, await server.Ended(cancel));
        var named = Regex.Match(server.Output, @"while reading (.+)\. Give it at least as much memory").Groups[1].Value;
        Assert.True(File.Exists(named) && new FileInfo(named).Length > 1_000_000, server.Output);
        server.Variables.Clear();
        await server.Start(cancel);
    }
}
