using Quorate.Kernel.Trees;

namespace Quorate.Tests.Trees;

/// <summary>
/// Tests quota accounting and enforcement. The first two tests follow the recorded ZooKeeper transcripts quota_soft and
/// quota_hard_needs_enforce.
/// </summary>
public class QuotaTests
{
    private const string Limits = "/zookeeper/quota/v/q/zookeeper_limits", Stats = "/zookeeper/quota/v/q/zookeeper_stats";

    private readonly Tree _tree = new(1);

    public QuotaTests()
    {
        _tree.Create("/v");
        _tree.Create("/v/q", "xyz");
        _tree.Create("/zookeeper/quota/v");
        _tree.Create("/zookeeper/quota/v/q");
    }

    [Fact]
    public void Writes_update_the_quota_usage_without_changing_the_version_or_zxids_of_the_stats_znode()
    {
        _tree.Create(Limits, "count=2,bytes=4");
        _tree.Create(Stats, "count=99,bytes=99", zxid: 6, time: 60);
        Assert.Equal("count=1,bytes=3", _tree.Data(Stats));
        _tree.Create("/v/q/a", "1234", zxid: 7);
        _tree.Create("/v/q/b", "5", zxid: 8);
        Assert.Equal("count=3,bytes=8", _tree.Data(Stats));
        _tree.SetData("/v/q/b", "67", zxid: 9);
        _tree.Delete("/v/q/a", zxid: 10);
        Assert.Equal("count=2,bytes=5", _tree.Data(Stats));
        var stat = _tree.StatOf(_tree.Find(Stats));
        Assert.Equal((6, 6, 60, 0, 15), (stat.Mzxid.Value, stat.Pzxid.Value, stat.Mtime, stat.Version, stat.DataLength));
        _tree.Delete(Limits, zxid: 11);
        _tree.Create("/v/q/c", zxid: 12);
        Assert.Equal("count=2,bytes=5", _tree.Data(Stats));
        _tree.CheckInvariants();
    }

    [Fact]
    public void Hard_limits_refuse_writes_that_would_exceed_them()
    {
        Hard(count: 2, bytes: 10);
        Assert.True(Allows("/v/q/a", 1, 7));
        Assert.False(Allows("/v/q/a", 1, 8));
        _tree.Create("/v/q/a", "12345");
        Assert.False(Allows("/v/q/b", 1, 0));
        Assert.True(Allows("/v/q/a", 0, 2));
        Assert.False(Allows("/v/q/a", 0, 3));
        Assert.True(Allows("/v", 1, 100));
    }

    [Fact]
    public void A_soft_quota_never_rejects_a_write()
    {
        _tree.Create(Limits, "count=1,bytes=1");
        _tree.Create(Stats);
        Assert.True(Allows("/v/q/a", 100, 100));
    }

    [Fact]
    public void An_exceeded_hard_byte_quota_still_allows_writes_that_do_not_change_the_size()
    {
        Hard(count: -1, bytes: 1);
        Assert.True(Allows("/v/q", 0, 0));
        Assert.False(Allows("/v/q", 0, -1));
        Assert.True(Allows("/v/q", 0, -2));
    }

    [Fact]
    public void Only_the_quota_of_the_nearest_ancestor_applies()
    {
        Hard(count: 2, bytes: -1);
        _tree.Create("/v/q/a");
        _tree.Create("/zookeeper/quota/v/q/a");
        _tree.Create("/zookeeper/quota/v/q/a/zookeeper_limits", "countHardLimit=5");
        _tree.Create("/zookeeper/quota/v/q/a/zookeeper_stats");
        Assert.True(Allows("/v/q/a/b", 1, 0));
        Assert.False(Allows("/v/q/b", 1, 0));
        Assert.False(Allows("/v/q/ab", 1, 0));
        _tree.Create("/v/q/a/b");
        Assert.Equal("count=2,bytes=0", _tree.Data("/zookeeper/quota/v/q/a/zookeeper_stats"));
        Assert.Equal("count=2,bytes=3", _tree.Data(Stats));
    }

    [Fact]
    public void A_quota_on_the_root_has_no_effect()
    {
        _tree.Create("/zookeeper/quota/zookeeper_limits", "countHardLimit=0");
        _tree.Create("/zookeeper/quota/zookeeper_stats");
        Assert.True(Allows("/x", 1, 1));
        var stats = _tree.Data("/zookeeper/quota/zookeeper_stats");
        _tree.Create("/x");
        Assert.Equal(stats, _tree.Data("/zookeeper/quota/zookeeper_stats"));
    }

    [Fact]
    public void A_quota_without_a_stats_znode_is_not_enforced()
    {
        _tree.Create(Limits, "countHardLimit=0");
        Assert.True(Allows("/v/q/a", 1, 1));
    }

    [Fact]
    public void Operations_in_a_transaction_are_checked_against_the_quota_usage_from_before_the_transaction()
    {
        Hard(count: 2, bytes: -1);
        _tree.Begin();
        Assert.True(Allows("/v/q/a", 1, 0));
        _tree.Create("/v/q/a");
        Assert.True(Allows("/v/q/b", 1, 0));
        _tree.Create("/v/q/b");
        _tree.Commit();
        Assert.Equal("count=3,bytes=3", _tree.Data(Stats));
        Assert.False(Allows("/v/q/c", 1, 0));
    }

    [Fact]
    public void A_quota_change_inside_a_transaction_takes_effect_only_after_the_commit()
    {
        Hard(count: 1, bytes: -1);
        _tree.Begin();
        _tree.Delete(Limits);
        _tree.Delete(Stats);
        _tree.Delete("/zookeeper/quota/v/q");
        _tree.Delete("/zookeeper/quota/v");
        Assert.False(Allows("/v/q/a", 1, 0));
        _tree.Rollback();
        _tree.Delete(Limits);
        _tree.Begin();
        _tree.Create(Limits, "countHardLimit=1");
        Assert.True(Allows("/v/q/a", 1, 0));
        _tree.Commit();
        Assert.False(Allows("/v/q/a", 1, 0));
    }

    [Fact]
    public void A_rollback_restores_the_quota_usage()
    {
        Hard(count: 9, bytes: 99);
        _tree.Begin();
        _tree.Create("/v/q/a", "12345");
        _tree.Rollback();
        Assert.Equal("count=1,bytes=3", _tree.Data(Stats));
        _tree.CheckInvariants();
    }

    [Theory]
    [InlineData("count=3,bytes=4", 3, 4, -1, -1)]
    [InlineData("count=-1,bytes=-1=;byteHardLimit=10;countHardLimit=2", -1, -1, 2, 10)]
    [InlineData("bytes=5;count=6", 6, 5, -1, -1)]
    [InlineData("count=,bytes=7", -1, 7, -1, -1)]
    [InlineData("count=x,bytes=1e3,other=4", -1, -1, -1, -1)]
    [InlineData("", -1, -1, -1, -1)]
    [InlineData(",;=;,count=1", 1, -1, -1, -1)]
    public void Quota_text_is_parsed_and_malformed_values_count_as_unset(
        string text, long count, long bytes, long countHard, long byteHard) =>
        Assert.Equal(new QuotaValues(count, bytes, countHard, byteHard), QuotaValues.Parse(TreeExtensions.Bytes(text)));

    [Fact]
    public void StatsLengthMax_fits_the_longest_quota_stats_text()
    {
        var text = new byte[QuotaValues.StatsLengthMax];
        Assert.Equal(text.Length, QuotaValues.WriteStats(text, long.MinValue, long.MinValue));
        Assert.Equal("count=-9223372036854775808,bytes=-9223372036854775808", System.Text.Encoding.UTF8.GetString(text));
    }

    private void Hard(int count, int bytes)
    {
        _tree.Create(Limits, $"count=-1,bytes=-1=;byteHardLimit={bytes};countHardLimit={count}");
        _tree.Create(Stats);
    }

    private bool Allows(string path, long count, long bytes) => _tree.Quotas.Allows(TreeExtensions.Bytes(path), count, bytes);
}
