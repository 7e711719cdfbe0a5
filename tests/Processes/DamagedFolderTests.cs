using Quorate.Tests.Foreign;
using Quorate.Tests.Hosts;

namespace Quorate.Tests.Processes;

/// <summary>A member's journal is damaged while it is down.</summary>
public sealed class DamagedFolderTests
{
    [Fact(Timeout = 300_000)]
    public async Task The_files_are_set_aside_can_be_restored_and_are_deleted_after_the_repair()
    {
        var cancel = TestContext.Current.CancellationToken;
        using var folder = new TempFolder();
        await using var trio = Trio.OfQuorate(Trio.KeepsLeader);
        await trio.Start(cancel);
        var damaged = trio.Others(await trio.Leader(cancel))[0];
        using (var client = await RawClient.Connect(damaged.Port, 60_000, cancel))
            foreach (var name in (string[])["/before", "/rotten", "/after", "/last"])
                Assert.Equal(0, (await client.Create(name, new byte[5000], 0, cancel)).Error);
        foreach (var member in trio.Members)
            await member.Kill();
        var journal = Directory.GetFiles(damaged.Data, "journal-*").Max()!;
        var bytes = await File.ReadAllBytesAsync(journal, cancel);
        bytes[bytes.AsSpan().IndexOf("/rotten"u8)] ^= 1;
        await File.WriteAllBytesAsync(journal, bytes, cancel);

        damaged.Launch();
        await trio.Logs("A copy of the damaged files is in the folder set-aside", [damaged], cancel);
        var copy = Path.Combine(damaged.Data, "set-aside");
        var (code, report, _) = await QuorateProcess.Run(cancel, "inspect", copy);
        Assert.Equal(3, code);
        Assert.Contains("/after", report, StringComparison.Ordinal);
        Assert.Equal(0, (await QuorateProcess.Run(cancel, "snapshot", copy, "--to", folder["backup"])).Code);
        Assert.Equal(0, (await QuorateProcess.Run(cancel, "restore", folder["backup"], "--to", folder["new"], "--unconfirmed")).Code);
        Assert.Contains("/before", (await QuorateProcess.Run(cancel, "inspect", folder["new"], "--tree")).Output, StringComparison.Ordinal);

        foreach (var member in trio.Others(damaged))
            member.Launch();
        await trio.Until(() => !Directory.Exists(copy), "the copy is deleted", cancel);
    }
}
