using Quorate.Kernel;
using Quorate.Kernel.Members;

namespace Quorate.Tests.Members;

/// <summary>Tests the pacing of a snapshot of a million znodes: how long it takes, and how much the log can grow meanwhile.</summary>
public class SnapshotPaceTests
{
    private const int Znodes = 1_000_000;

    [Theory]
    [InlineData(100), InlineData(1000), InlineData(5000)]
    public void Without_writes_a_snapshot_takes_the_same_time_at_any_batch_rate(int microsecondsPerBatch)
    {
        var (batches, parts) = Run(TimeSpan.FromMicroseconds(microsecondsPerBatch), entriesPerBatch: 0, entryBytes: 0);
        var milliseconds = batches * microsecondsPerBatch / 1000;
        Assert.InRange(milliseconds, 7700, 7900);
        Assert.InRange(parts, 1, milliseconds + 1);
    }

    [Theory]
    [InlineData(1, 0), InlineData(7, 100), InlineData(200, 100), InlineData(1, 10_000), InlineData(1, 200_000)]
    public void Writes_drive_a_snapshot_to_completion_even_if_no_time_passes(int entriesPerBatch, int entryBytes)
    {
        var entries = (long)Run(TimeSpan.Zero, entriesPerBatch, entryBytes).Batches * entriesPerBatch;
        Assert.InRange(entries, 1, Znodes / 16);
        Assert.InRange(entries * entryBytes, 0, 64 * Znodes);
    }

    [Fact]
    public void An_urgent_snapshot_writes_a_large_part_immediately_and_schedules_the_next_part_for_later()
    {
        var (pace, now) = (new SnapshotPace(), Instant.Origin);
        pace.TakePart(now, isUrgent: false);
        Assert.Equal(1024, pace.TakePart(now, isUrgent: true));
        Assert.True(pace.NextPartAt > now);
    }

    private static (int Batches, int Parts) Run(TimeSpan batchInterval, int entriesPerBatch, int entryBytes)
    {
        var pace = new SnapshotPace();
        var (batches, parts, written) = (0, 0, 0);
        for (var now = Instant.Origin; written < Znodes && batches < Znodes; now += batchInterval)
        {
            batches++;
            for (var i = 0; i < entriesPerBatch; i++)
                pace.Applied(entryBytes);
            if (!pace.IsPartDue(now))
                continue;
            written += pace.TakePart(now, isUrgent: false);
            parts++;
        }
        return (batches, parts);
    }
}
