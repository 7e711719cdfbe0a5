namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>Tests that the cluster detects a member whose data directory was rolled back to an older copy.</summary>
[Slow]
public sealed class OutdatedFolderTests
{
    [Fact(Timeout = 300_000)]
    public async Task A_member_with_a_rolled_back_data_directory_exits_and_the_logs_give_the_cause_and_the_remedy()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var trio = Trio.OfQuorate(Trio.KeepsLeader);
        await trio.Start(cancel);
        var outdated = trio.Others(await trio.Leader(cancel))[0];
        await outdated.Terminate(cancel);
        var copy = Directory.GetFiles(outdated.Data).ToDictionary(static file => file, File.ReadAllBytes);
        await trio.Restart(outdated, cancel);
        using (var client = await RawClient.Connect(outdated.Port, 60_000, cancel))
            for (var i = 0; i < 20; i++)
                Assert.Equal(0, (await client.Create($"/n-{i}", "x"u8.ToArray(), 0, cancel)).Error);
        await outdated.Kill();
        outdated.Wipe();
        foreach (var (file, bytes) in copy)
            await File.WriteAllBytesAsync(file, bytes, cancel);

        outdated.Launch();
        Assert.Equal(2, await outdated.Ended(cancel));
        Assert.True(await outdated.Prints("quorate members replace", TimeSpan.FromSeconds(10), cancel));
        await trio.Logs("its disk was rolled back to an older copy", trio.Others(outdated), cancel);
        outdated.Launch();
        Assert.Equal(1, await outdated.Ended(cancel));
    }
}
