using System.Text;
using Quorate.Kernel;
using Quorate.Kernel.Storage;
using Quorate.Tests.Packages;

namespace Quorate.Tests.Processes;

/// <summary>The members are upgraded one after the other, and can return to the previous release until the commit.</summary>
[Collection("builds")]
[Slow]
public sealed class RollingUpgradeTests
{
    private const int Timeout = 60_000;
    private const uint Old = PreviousRelease.Format, New = FormatVersion.Newest;
    private const string Unreadable = "sent a frame that this version cannot read";

    /// <summary>Each member writes a snapshot after each round, so that both releases also read the snapshots of the other.</summary>
    private const int WritesPerRound = 60;

    private int _rounds;

    [Fact(Timeout = 900_000)]
    public async Task Members_of_two_releases_work_together_and_the_upgrade_can_be_taken_back_until_it_is_committed()
    {
        var cancel = TestContext.Current.CancellationToken;
        var previous = await PreviousRelease.Build(cancel);
        await using var trio = Trio.OfQuorate(("snapCount", "50"));
        var present = ((QuorateProcess)trio.Members[0]).Program;
        foreach (var member in trio.Members)
            ((QuorateProcess)member).Program = previous;
        await trio.Start(cancel);
        await WriteThroughAll(trio, cancel);
        var servers = string.Join(',', trio.Members.Select(static member => member.Endpoint));
        await using var owner = await ZooClient.ConnectAsync(
            new ZooClientOptions { ConnectionString = servers, SessionTimeout = TimeSpan.FromMilliseconds(Timeout) }, cancel);
        await owner.CreateAsync("/session", kind: ZnodeKind.Ephemeral, cancellationToken: cancel);
        foreach (var program in (string[])[present, previous])
        {
            var leader = await trio.Leader(cancel);
            await Replace(trio, [.. trio.Others(leader), leader], program, cancel);
        }

        var (first, last) = (trio.Members[0], trio.Members[2]);
        await Replace(trio, trio.Others(last), present, cancel);
        await Expect(trio, first, "upgrade commit", 1, $"not committed. Member 3 supports only format version {Old}.", cancel);
        await Expect(trio, first, "status", 0, "upgrade   The members run different releases.", cancel);
        await Replace(trio, [last], present, cancel);
        await Expect(trio, last, "upgrade status", 0, "All members are ready.", cancel);
        await Expect(trio, last, "upgrade commit", 0, $"Format version {New} is committed.", cancel);
        await Expect(trio, first, "upgrade commit --json", 0, "\"isCommitted\":true", cancel);
        await WriteThroughAll(trio, cancel);
        Assert.DoesNotContain(trio.Members, static member => member.Output.Contains(Unreadable, StringComparison.Ordinal));

        Assert.Equal(0, await last.Terminate(cancel));
        var files = DataFiles(last);
        ((QuorateProcess)last).Program = previous;
        last.Launch();
        Assert.Equal(1, await last.Ended(cancel));
        await Prints(trio, last, $"has format version {New}; this program reads up to {Old}. Use a newer version.", cancel);
        Assert.Equal(files, DataFiles(last));

        MissCommit(last);
        last.Launch();
        await Prints(trio, last, Unreadable, cancel);
        await Expect(trio, first, "status", 1, "older-release", cancel);
        Assert.Null(await last.Mode(cancel));
        await Replace(trio, [last], present, cancel);
        using var reader = await RawClient.Connect(last, Timeout, cancel);
        Assert.Equal(0, (await reader.Exists("/session", cancel)).Error);
        Assert.DoesNotContain(trio.Members, static member => member.Output.Contains("cannot be read", StringComparison.Ordinal));
    }

    private static Task Prints(Trio trio, ServerProcess member, string text, CancellationToken cancel) =>
        trio.Until(() => member.Output.Contains(text, StringComparison.Ordinal), $"the log says: {text}", cancel);

    /// <summary>Repeats a command until it has the expected result. On a slow machine, members may answer it too late.</summary>
    private static Task Expect(Trio trio, ServerProcess member, string command, int code, string text, CancellationToken cancel) =>
        trio.Until(
            async () =>
            {
                var result = await QuorateProcess.Run(cancel, [.. command.Split(' '), "--dir", member.Data]);
                TestContext.Current.TestOutputHelper?.WriteLine($"{command}: {result.Code}\n{result.Output}{result.Errors}");
                return result.Code == code && (result.Output + result.Errors).Contains(text, StringComparison.Ordinal);
            },
            $"{command} says: {text}", cancel);

    private static string[] DataFiles(ServerProcess member) =>
    [
        .. ((string[])["superblock", "tailmark", "journal-*", "snapshot-*"]).SelectMany(name => Directory.GetFiles(member.Data, name))
            .Order(StringComparer.Ordinal).Select(static file => $"{file} {Digest.Of(File.ReadAllBytes(file))}"),
    ];

    /// <summary>Gives a folder the superblock of a member that was stopped between its answer and the commit.</summary>
    private static void MissCommit(ServerProcess member)
    {
        var path = Path.Combine(member.Data, "superblock");
        var file = File.ReadAllBytes(path);
        for (var slot = 0; slot < 2; slot++)
        {
            SuperblockImage.Read(file, slot, out var image);
            (image! with { State = image.State with { Format = Old } })
                .Write(file.AsSpan(slot * SuperblockImage.SlotBytes, SuperblockImage.SlotBytes));
        }
        File.WriteAllBytes(path, file);
    }

    /// <summary>Restarts members with another program, with writes after each.</summary>
    private async Task Replace(Trio trio, ServerProcess[] members, string program, CancellationToken cancel)
    {
        foreach (var member in members)
        {
            Assert.Equal(0, await member.Terminate(cancel));
            ((QuorateProcess)member).Program = program;
            await trio.Restart(member, cancel);
            await WriteThroughAll(trio, cancel);
        }
    }

    /// <summary>Writes through each member, and reads through each other one what all rounds have written.</summary>
    private async Task WriteThroughAll(Trio trio, CancellationToken cancel)
    {
        _rounds++;
        foreach (var member in trio.Members)
        {
            using var client = await RawClient.Connect(member, Timeout, cancel);
            if (_rounds == 1 && member == trio.Members[0])
                Assert.Equal(0, (await client.Create("/rounds", [], 0, cancel)).Error);
            for (var i = 0; i < WritesPerRound / trio.Members.Count; i++)
                Assert.Equal(0, (await client.Set("/rounds", Encoding.ASCII.GetBytes($"{_rounds}"), cancel)).Error);
            Assert.Equal(0, (await client.Create($"/{_rounds}-{member.Port}", [], 0, cancel)).Error);
        }
        foreach (var member in trio.Members)
        {
            using var client = await RawClient.Connect(member, Timeout, cancel);
            Assert.Equal(0, (await client.Sync("/rounds", cancel)).Error);
            Assert.Equal($"{_rounds}", Encoding.ASCII.GetString((await client.Get("/rounds", cancel)).Data));
            for (var round = 1; round <= _rounds; round++)
                foreach (var writer in trio.Members)
                    Assert.Equal(0, (await client.Exists($"/{round}-{writer.Port}", cancel)).Error);
        }
    }
}
