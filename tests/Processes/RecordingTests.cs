using Quorate.Tests.Foreign;
using Quorate.Tests.Transcripts;

namespace Quorate.Tests.Processes;

/// <summary>Three members record, their leader is paused, and the recordings tell why a client waited.</summary>
public sealed class RecordingTests
{
    private const int Timeout = 60_000;

    [Fact(Timeout = 300_000)]
    public async Task The_recordings_of_a_paused_leader_tell_why_a_client_waited()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "SIGSTOP and SIGCONT have other numbers there");
        var cancel = TestContext.Current.CancellationToken;
        await using var trio = Trio.OfQuorate(("quorate.recordingBytes", "67108864"));
        await trio.Start(cancel);
        var leader = await trio.Leader(cancel);
        var (follower, others) = (trio.Others(leader)[0], trio.Others(leader));
        using (var client = await RawClient.Connect(follower.Port, Timeout, cancel))
        {
            Assert.Equal(0, (await client.Create("/a", [], 0, cancel)).Error);
            leader.Signal(Signals.Stop);
            Assert.Equal(0, (await client.Set("/a", "waited"u8.ToArray(), cancel)).Error);   // when another member leads
            leader.Signal(Signals.Continue);
            await trio.Serves(leader, cancel);
        }
        foreach (var member in trio.Members)
            await member.Terminate(cancel);

        var page = Path.Combine(leader.Folder, "incident.html");
        using var replay = new CommandProcess(["simulate", "--replay", .. trio.Members.Select(Recording), "--draw", page]);
        Assert.Equal(0, await replay.Exit(cancel));
        Assert.Equal(3, replay.Output.Split("with the same effects as recorded").Length - 1);
        var (paused, asked) = (IdOf(leader), IdOf(follower));
        Assert.Contains(replay.Output.Split('\n'), line => line.Contains($"of member {asked} waited", StringComparison.Ordinal)
            && line.Contains($"member {paused}, the leader, did not run for", StringComparison.Ordinal));
        Assert.Contains(others, member => replay.Output.Contains($"Member {IdOf(member)} leads term", StringComparison.Ordinal));
        Assert.Contains("SetData /a", File.ReadAllText(page), StringComparison.Ordinal);

        using var withoutData = new CommandProcess("simulate", "--replay", Recording(follower), "--draw", page, "--without-data");
        Assert.Equal(0, await withoutData.Exit(cancel));
        var run = File.ReadAllText(page).Split("application/json").Last().Split("</script>")[0];
        Assert.Contains("SetData", run, StringComparison.Ordinal);
        Assert.DoesNotContain("/a", run, StringComparison.Ordinal);

        using var stopped = new CommandProcess("simulate", "--replay", Recording(leader), "--until", "2020-01-01T00:00:00Z");
        await trio.Until(
            () => stopped.Output.Contains("Attach a debugger to process", StringComparison.Ordinal), "the replay has stopped", cancel);

        static string Recording(ServerProcess member) => Path.Combine(member.Data, "recording");

        int IdOf(ServerProcess member) => trio.Members.Index().First(entry => entry.Item == member).Index + 1;
    }
}
