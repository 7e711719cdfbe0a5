using System.Diagnostics;
using System.Text.RegularExpressions;
using Quorate.Kernel.StateMachine;
using Quorate.Tests.FolderTools;
using Quorate.Tests.Repository.Documents;

namespace Quorate.Tests.EndToEnd.Commands;

/// <summary>Tests the guide hosts/docs/operating/undo.md by extracting its shell commands and running them.</summary>
[Slow]
public sealed class UndoGuideTests : IAsyncDisposable
{
    private readonly QuorateProcess _server = new(ServerSettings.LongSessions);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact(Timeout = 480_000)]
    public async Task A_deleted_subtree_can_be_restored_with_its_data_and_ACLs_without_stopping_the_server()
    {
        var cancel = TestContext.Current.CancellationToken;
        Tools.NeedJq();
        await _server.Start(cancel);
        await using var client = await QuorateSession.ConnectAsync(_server.Endpoint, cancel);
        await client.AddAuthAsync("digest", "bob:secret"u8.ToArray(), cancel);
        byte[] data = [0, 255, 10];
        await client.CreateAsync("/app", cancellationToken: cancel);
        AclRule[] rules = [.. AclRule.Creator, new(Permissions.Read, "ip", "10.0.0.7")];
        await client.CreateAsync("/app/a b", data, acl: rules, cancellationToken: cancel);
        await client.CreateAsync("/app/holder", data, ZnodeKind.Ephemeral, cancellationToken: cancel);
        var acl = (await client.GetAclAsync("/app/a b", cancel)).Entries;
        foreach (var path in (string[])["/app/a b", "/app/holder", "/app"])
            await client.DeleteAsync(path, cancellationToken: cancel);

        var history = await QuorateProcess.Run(cancel, "history", "/app", "--events", "--dir", _server.Data);
        await Follow(blocks: ..3, zxid: Regex.Match(history.Output, @"(0x\w+) +deleted").Groups[1].Value);
        Assert.Equal(["a b"], (await client.GetChildrenAsync("/app", cancel)).Names);
        Assert.Equal(data, (await client.GetDataAsync("/app/a b", cancel)).Data);
        Assert.Equal(acl, (await client.GetAclAsync("/app/a b", cancel)).Entries);

        var backup = Path.Combine(_server.Folder, "before.backup");
        var kept = await QuorateProcess.Run(cancel, "restore", backup, "--to", $"{_server.Data}-new", "--keep-sessions");
        Assert.Equal(1, kept.Code);
        Assert.Contains("Omit --keep-sessions", kept.Errors, StringComparison.Ordinal);
    }

    [Fact(Timeout = 480_000)]
    public async Task A_server_that_crashes_on_a_log_entry_can_be_restored_to_just_before_it()
    {
        var cancel = TestContext.Current.CancellationToken;
        _server.Configure("maxSessionTimeout", "10000");   // the guide's restore waits this long
        await _server.Start(cancel);
        Assert.Equal(0, (await QuorateProcess.Run(cancel, "create", "/kept", "--server", _server.Endpoint)).Code);
        await _server.Kill();
        var segment = Directory.GetFiles(_server.Data, "journal-0*").Single();
        var superblock = await File.ReadAllBytesAsync(Path.Combine(_server.Data, "superblock"), cancel);
        var journal = await File.ReadAllBytesAsync(segment, cancel);
        var number = Convert.ToUInt64(segment[^16..], 16);
        await File.WriteAllBytesAsync(segment, UndoTests.WithFatalEntry(superblock, number, journal, CommandCodec.HeaderLength), cancel);
        _server.Launch();
        Assert.NotEqual(0, await _server.Ended(cancel));

        var history = await QuorateProcess.Run(cancel, "history", "/kept", "--dir", _server.Data);
        Assert.Contains("created  /kept", history.Output, StringComparison.Ordinal);
        var report = await QuorateProcess.Run(cancel, "inspect", _server.Data);
        var zxid = Regex.Match(report.Output, @"--zxid (0x\w+)").Groups[1].Value;
        await Follow(blocks: 3.., zxid);
        _server.Configure("dataDir", $"{_server.Data}-new");
        _server.Configure("maxSessionTimeout", "60000");
        await _server.Start(cancel);
        await using var client = await QuorateSession.ConnectAsync(_server.Endpoint, cancel);
        await using var held = await client.Lock("/lock").AcquireAsync(cancellationToken: cancel);
        Assert.NotNull(await client.ExistsAsync("/kept", cancel));
        Assert.True(held.FencingToken >> 32 > Convert.ToInt64(zxid, 16) >> 32);
    }

    private async Task Follow(Range blocks, string zxid)
    {
        Tools.NeedShell("bash");
        var all = MarkdownFile.Of("hosts/docs/operating/undo.md").Blocks("bash");
        var port = ServerProcess.FreePort();
        var script = Regex.Replace(string.Concat(all.Take(blocks)), @"/var/lib/quorate|quorate|12181|0x\w+", word => word.Value switch
        {
            "/var/lib/quorate" => _server.Data,
            "quorate" => string.Join(' ', QuorateProcess.Words),
            "12181" => $"{port}",
            _ => zxid,
        });
        var bash = new ProcessStartInfo("bash", ["-ec", $"trap 'kill $scratch' ERR\n{script}"]) { WorkingDirectory = _server.Folder };
        var (exit, output) = await Script.Run(bash, Cancel);
        Assert.True(exit == 0, output);
    }
}
