using Quorate.Kernel;

namespace Quorate.Tests.FolderTools;

/// <summary>Tests how <c>quorate history</c> derives the past holders of a lock from the creations and deletions of its znodes.</summary>
public sealed class LockHoldersTests
{
    [Theory]
    [InlineData("a-lock--2147483648", "b-lock-2147483647", "1 2")]
    [InlineData("a-lock-2147483647", "b-lock-2147483647", "1 2")]
    [InlineData("a-__READ__0000000000", "b-lock-0000000001", "2")]
    [InlineData("7205-127.0.0.1:8983_solr-n_0000000000", "7206-127.0.0.1:8984_solr-n_0000000001", "1 2")]
    [InlineData("0000000007", "node20000000008", "1 2")]
    [InlineData("other-0000000000", "b-lock-0000000001", "2", 2)]
    public void The_second_znode_holds_the_lock_when_the_first_is_deleted(string first, string second, string tokens, int since = 3)
    {
        var holders = HoldersOf("/q",
        [
            Event(HistoryEventKind.Created, 1, first), Event(HistoryEventKind.Created, 2, second),
            Event(HistoryEventKind.Deleted, 3, first),
        ]);
        Assert.Equal(tokens, string.Join(' ', holders.Select(static holder => holder.Token.Value)));
        Assert.Equal(new WallTime(since), holders[^1].From);
    }

    [Fact]
    public void A_twin_is_not_a_holder_even_if_it_outlives_its_first_znode()
    {
        const string Twin = "twin_0123456789ab__lock__0000000001";
        var holders = HoldersOf("/q",
        [
            Event(HistoryEventKind.Created, 1, "a-lock-0000000000"), Event(HistoryEventKind.Created, 1, Twin),
            Event(HistoryEventKind.Created, 2, "b__lock__0000000002"), Event(HistoryEventKind.Deleted, 3, "a-lock-0000000000"),
        ]);
        Assert.Equal(["/q/a-lock-0000000000", "/q/b__lock__0000000002"], holders.Select(static holder => holder.Znode));
        Assert.Empty(HoldersOf("/q", [Event(HistoryEventKind.Created, 1, Twin)]));
    }

    [Fact]
    public void The_creator_of_a_single_ephemeral_znode_is_reported_as_the_leader()
    {
        var holders = HoldersOf("/q/controller",
        [
            Event(HistoryEventKind.Created, 1, "controller"), Event(HistoryEventKind.DataSet, 2, "controller"),
            Event(HistoryEventKind.Deleted, 3, "controller"), Event(HistoryEventKind.Created, 4, "controller"),
        ]);
        Assert.Equal([(1, "released"), (4, "")], holders.Select(static holder => ((int)holder.Token.Value, holder.End)));
    }

    [Fact]
    public void Group_membership_znodes_and_persistent_znodes_are_not_lock_holders() => Assert.Empty(HoldersOf("/q",
    [
        Event(HistoryEventKind.Created, 1, "1"), Event(HistoryEventKind.Created, 2, "host,16020,1766742579123"),
        Event(HistoryEventKind.Created, 3, "qn-0000000000") with { Owner = SessionId.None },
    ]));

    private static List<LockHolder> HoldersOf(string queue, List<HistoryEvent> events)
    {
        var history = new ZnodeHistory(queue);
        events.ForEach(history.Add);
        if (history.Layout is not { } layout)
            return [];
        var holders = new LockHolders(queue, layout);
        var ended = events.ConvertAll(holders.Add);
        return [.. ended.Append(holders.Current).OfType<LockHolder>()];
    }

    private static HistoryEvent Event(HistoryEventKind kind, long zxid, string name) =>
        new(kind, new(zxid), new(zxid), $"/q/{name}", new(1), new(1), default, []);
}
