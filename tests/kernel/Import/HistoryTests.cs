using System.Text;
using Quorate.Kernel;

namespace Quorate.Tests.Import;

/// <summary>
/// Tests how an import compares the data directories of ZooKeeper members, to find the one with the newest data and to detect directories
/// that belong to different ensembles.
/// </summary>
public sealed class HistoryTests
{
    [Fact]
    public void The_member_with_the_higher_epoch_is_newer_even_if_its_last_zxid_is_lower()
    {
        var behind = History(epoch: 1, (1, 9));
        var ahead = History(epoch: 2, (1, 5));
        Assert.True(ahead.IsNewerThan(behind));
        Assert.False(behind.IsNewerThan(ahead));
        Assert.True(behind.IsNewerThan(History(epoch: 1, (1, 8))));
        Assert.False(behind.IsNewerThan(History(epoch: 1, (1, 9))));
    }

    [Fact]
    public void A_members_last_zxid_comes_from_its_snapshot_if_that_is_newer_than_every_log()
    {
        var history = History(new LogFile(), "snapshot.3", "snapshot.1f");
        Assert.Equal(new(0x1f), history.Last);
    }

    [Theory]
    [InlineData(0), InlineData(3)]
    public void An_empty_or_stale_log_does_not_lower_the_last_zxid_below_the_snapshots(int transactions)
    {
        var log = new LogFile();
        for (var zxid = 1; zxid <= transactions; zxid++)
            log.SetData(zxid, "/", "x", 1);
        Assert.Equal(new(0x1f), History(log, "snapshot.1f").Last);
    }

    [Fact]
    public void Logs_that_cover_different_zxid_ranges_do_not_conflict()
    {
        Assert.Null(History(1, (1, 9)).FirstConflict(History(1, (4, 12))));
        Assert.Null(History(1, (1, 3)).FirstConflict(History(1, (7, 12))));
    }

    [Fact]
    public void Different_transactions_with_the_same_zxid_are_a_conflict()
    {
        var other = History(new LogFile().SetData(1, "/", "x", 1)
            .Txn(2, OpCode.Delete, static writer => writer.Buffer("/a"u8), session: 5));
        Assert.Equal(new(2), History(1, (1, 9)).FirstConflict(other));
        Assert.Equal(new(2), other.FirstConflict(History(1, (1, 9))));
    }

    private static ZooKeeperHistory History(int epoch, (long First, long Last) zxids)
    {
        // Put each transaction in its own log file, so that comparing two histories has to cross file boundaries.
        var names = Enumerable.Sequence(zxids.First, zxids.Last, 1).Select(static zxid => $"log.{zxid:x}");
        var history = new ZooKeeperHistory("a", new([], names), static file => new LogFile().SetData(file.Zxid.Value, "/", "x", 1).Bytes());
        history.AddEpoch(Encoding.UTF8.GetBytes($"{epoch}\n"));
        return history;
    }

    private static ZooKeeperHistory History(LogFile log, params string[] snapshots) =>
        new("b", new(snapshots, ["log.1"]), _ => log.Bytes());
}
