using Quorate.Kernel;

namespace Quorate.Tests.Bounds;

/// <summary>Tests that zero is rejected for settings and limits with which a server would start but could not work.</summary>
public class ZeroSettingTests
{
    [Fact]
    public void A_limit_of_zero_is_rejected_by_name()
    {
        AssertRejected(new() { AclEntries = 0 }, nameof(Limits.AclEntries));
        AssertRejected(new() { FramesPerBatch = 0 }, nameof(Limits.FramesPerBatch));
        AssertRejected(new() { EntriesPerBatch = 0 }, nameof(Limits.EntriesPerBatch));
        AssertRejected(new() { WorkPerBatch = 0 }, nameof(Limits.WorkPerBatch));
        AssertRejected(new() { ListingLines = 0 }, nameof(Limits.ListingLines));
        AssertRejected(new() { ListingBytes = 0 }, nameof(Limits.ListingBytes));

        static void AssertRejected(Limits limits, string name) =>
            Assert.Contains(name, Assert.Throws<ArgumentException>(() => limits.Validated()).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_heartbeat_interval_of_zero_is_rejected()
    {
        var failure = Assert.Throws<ArgumentException>(static () => new Settings { HeartbeatInterval = TimeSpan.Zero }.Validated());
        Assert.Contains("HeartbeatInterval must be positive", failure.Message, StringComparison.Ordinal);
    }
}
