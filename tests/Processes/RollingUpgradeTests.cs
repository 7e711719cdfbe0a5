using System.Text;
using Quorate.Tests.Foreign;
using Quorate.Tests.Packages;

namespace Quorate.Tests.Processes;

/// <summary>The members are upgraded one after the other, with writes after each. They can return to the previous release.</summary>
[Collection("builds")]
public sealed class RollingUpgradeTests
{
    private const int Timeout = 60_000;

    /// <summary>Each member writes a snapshot after each round, so that both releases also read the snapshots of the other.</summary>
    private const int WritesPerRound = 60;

    private int _rounds;

    [Fact(Timeout = 900_000)]
    public async Task Members_of_two_releases_work_together_and_the_upgrade_can_be_taken_back()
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
            foreach (var member in (ServerProcess[])[.. trio.Others(leader), leader])
            {
                Assert.Equal(0, await member.Terminate(cancel));
                ((QuorateProcess)member).Program = program;
                await trio.Restart(member, cancel);
                await WriteThroughAll(trio, cancel);
            }
        }
        using var reader = await RawClient.Connect(trio.Members[0], Timeout, cancel);
        Assert.Equal(0, (await reader.Exists("/session", cancel)).Error);
        Assert.DoesNotContain(trio.Members, static member => member.Output.Contains("cannot be read", StringComparison.Ordinal));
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
