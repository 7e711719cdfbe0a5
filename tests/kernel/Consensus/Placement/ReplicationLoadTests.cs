using Quorate.Kernel.Consensus;

namespace Quorate.Tests.Consensus;

/// <summary>
/// Tests when a leader considers itself busy, meaning that its own replication traffic may be causing network delays. It is not busy if the
/// links have carried the same rate without delay before.
/// </summary>
public class ReplicationLoadTests
{
    private const int Light = 30_000, Heavy = 1_000_000;

    private readonly ReplicationLoad _load = new(TimeSpan.FromMilliseconds(500));

    [Theory]
    [InlineData(0, Light, false), InlineData(0, Heavy, true), InlineData(2, Heavy, true)]
    [InlineData(6, Heavy, false), InlineData(6, 2 * Heavy, true)]
    public void A_leader_is_busy_only_at_a_high_send_rate_not_yet_sustained_without_delay(int quickIntervals, int bytes, bool isBusy)
    {
        Run(quickIntervals, Heavy, isQuick: true);
        Run(9, bytes, isQuick: false);
        Assert.Equal(isBusy, _load.IsBusy);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void A_replication_burst_marks_the_leader_busy_after_idle_time_but_not_after_a_network_stall(bool wasIdle)
    {
        Run(6, Heavy, isQuick: true);
        Run(3, 0, isQuick: wasIdle);
        Run(1, 4 * Heavy, isQuick: false);
        Run(20, Heavy, isQuick: false);
        Assert.Equal(wasIdle, _load.IsBusy);
    }

    [Fact]
    public void A_snapshot_keeps_the_leader_busy_until_the_buffers_have_drained()
    {
        Run(6, Heavy, isQuick: true);
        _load.RecordCatchUp(Heavy);
        Run(20, Light, isQuick: false);
        Assert.True(_load.IsBusy);
        Run(10, Light, isQuick: false);
        Assert.False(_load.IsBusy);
    }

    private void Run(int intervals, int bytes, bool isQuick)
    {
        for (var i = 0; i < intervals; i++)
        {
            _load.RecordEntries(new(2), bytes);
            _load.RecordEntries(new(3), bytes);
            _load.EndInterval(isQuick);
        }
    }
}
