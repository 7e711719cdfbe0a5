using System.Text;
using Quorate.Kernel;

namespace Quorate.Tests.Import;

/// <summary>Detects the member of a ZooKeeper ensemble with the newest data, and folders of different ensembles.</summary>
public sealed class HistoryTests
{
    [Fact]
    public void The_epoch_has_precedence_over_the_last_transaction()
    {
        var behind = History(epoch: 1, (1, 9));
        var ahead = History(epoch: 2, (1, 5));
        Assert.True(ahead.IsNewerThan(behind));
        Assert.False(behind.IsNewerThan(ahead));
        Assert.True(behind.IsNewerThan(History(epoch: 1, (1, 8))));
        Assert.False(behind.IsNewerThan(History(epoch: 1, (1, 9))));
    }

    [Fact]
    public void A_snapshot_newer_than_every_log_is_the_last_transaction()
    {
        var history = new ZooKeeperHistory("a", ["snapshot.3", "snapshot.1f"], []);
        Assert.Equal(new(0x1f), history.Last);
    }

    [Theory]
    [InlineData(0), InlineData(3)]
    public void A_log_that_is_empty_or_ends_before_the_snapshot_does_not_make_a_member_older(int transactions)
    {
        var history = new ZooKeeperHistory("a", ["snapshot.1f"], ["log.1"]);
        var log = new LogFile();
        for (var zxid = 1; zxid <= transactions; zxid++)
            log.SetData(zxid, "/", "x", 1);
        history.AddLog(history.Logs[0], log.Bytes());
        Assert.Equal(new(0x1f), history.Last);
    }

    [Fact]
    public void Members_with_logs_of_different_ranges_belong_together()
    {
        Assert.Null(History(1, (1, 9)).FirstConflict(History(1, (4, 12))));
        Assert.Null(History(1, (1, 3)).FirstConflict(History(1, (7, 12))));
    }

    [Fact]
    public void Two_transactions_with_the_same_zxid_belong_to_two_ensembles()
    {
        var other = new ZooKeeperHistory("b", [], ["log.1"]);
        other.AddLog(other.Logs[0], new LogFile().SetData(1, "/", "x", 1)
            .Txn(2, OpCode.Delete, static writer => writer.Buffer("/a"u8), session: 5).Bytes());
        Assert.Equal(new(2), History(1, (1, 9)).FirstConflict(other));
        Assert.Equal(new(2), other.FirstConflict(History(1, (1, 9))));
    }

    private static ZooKeeperHistory History(int epoch, (long First, long Last) zxids)
    {
        var history = new ZooKeeperHistory("a", [], ["log.1"]);
        history.AddEpoch(Encoding.UTF8.GetBytes($"{epoch}\n"));
        var log = new LogFile();
        for (var zxid = zxids.First; zxid <= zxids.Last; zxid++)
            log.SetData(zxid, "/", "x", 1);
        history.AddLog(history.Logs[0], log.Bytes());
        return history;
    }
}
