using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

public sealed class UnreadableJournalTests
{
    [Fact]
    public void A_leader_that_hits_a_corrupt_journal_record_during_catch_up_sends_a_snapshot_instead_of_retrying()
    {
        var notes = new List<string>();
        var world = new ServerWorld(3, 0, new(), new() { LogRingEntries = 16 }, (_, text) => notes.Add(text), static _ => { });
        world.Elect(1);
        world.Connect("writer", 1);
        world.End(3, keeps: null);
        for (var i = 0; i < 40; i++)
        {
            world.Client("writer").Create($"/entry-{i}", "");
            world.Settle();
        }
        world[1].Rot("/entry-0");
        world.Restart(3);
        world.Run(4 * world.Settings.ElectionTimeout);
        Assert.Single(notes, static note => note.Contains("Sending a snapshot instead.", StringComparison.Ordinal));
        Assert.Equal(world[1].Server.Machine.Digest, world[3].Server.Machine.Digest);
    }
}
