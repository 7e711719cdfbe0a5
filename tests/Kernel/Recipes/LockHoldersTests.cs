using Quorate.Kernel;

namespace Quorate.Tests.Recipes;

/// <summary>The holders that <c>quorate history</c> derives from the changes of a queue.</summary>
public sealed class LockHoldersTests
{
    [Theory]
    [InlineData("a-lock--2147483648", "b-lock-2147483647", "1 2")]
    [InlineData("a-lock-2147483647", "b-lock-2147483647", "1 2")]
    [InlineData("a-__READ__0000000000", "b-lock-0000000001", "2")]
    public void The_second_znode_holds_the_lock_when_the_first_is_deleted(string first, string second, string tokens)
    {
        var holders = LockHolders.Of("/q",
        [
            Event(HistoryEventKind.Created, 1, first), Event(HistoryEventKind.Created, 2, second),
            Event(HistoryEventKind.Deleted, 3, first),
        ]);
        Assert.Equal(tokens, string.Join(' ', holders.Select(static holder => holder.Token.Value)));
        Assert.Equal(new WallTime(3), holders[^1].From);
    }

    private static HistoryEvent Event(HistoryEventKind kind, long zxid, string name) =>
        new(kind, new(zxid), new(zxid), $"/q/{name}", new(1), new(1), default, []);
}
