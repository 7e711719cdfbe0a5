using CsCheck;
using Quorate.Kernel.Frontend;

namespace Quorate.Tests.Frontend;

public class LatenciesTests
{
    [Fact]
    public void Percentiles_overestimate_by_at_most_one_part_in_32()
    {
        // Shift by a random amount, so that the latencies cover all orders of magnitude.
        var latency = Gen.Select(Gen.Long[0, long.MaxValue], Gen.Int[24, 63], (bits, shift) => bits >> shift);
        Gen.Select(latency.Array[1, 300], Gen.Int[1, 1000]).Sample((values, thousandths) =>
        {
            var latencies = Filled(values);
            var sorted = values.Order().ToArray();
            var exact = sorted[(int)(((long)sorted.Length * thousandths + 999) / 1000) - 1];
            var shown = (long)latencies.Percentile(thousandths).TotalMicroseconds;
            Assert.InRange(shown, exact, exact + exact / 32);
            Assert.Equal(sorted[0], (long)latencies.Min.TotalMicroseconds);
            Assert.Equal(sorted[^1], (long)latencies.Max.TotalMicroseconds);
            Assert.Equal(values.Sum(), latencies.Sum);
            Assert.Equal(values.Length, latencies.Count);
        }, iter: 1000);
    }

    [Fact]
    public void Percentiles_of_latencies_below_64_microseconds_are_exact()
    {
        var latencies = Filled([.. Enumerable.Range(0, 64).Select(i => (long)i)]);
        for (var thousandths = 1; thousandths <= 1000; thousandths++)
            Assert.Equal(((64 * thousandths + 999) / 1000) - 1, latencies.Percentile(thousandths).TotalMicroseconds);
    }

    [Fact]
    public void The_latency_summary_is_all_zeros_initially_and_after_a_reset()
    {
        var latencies = new Latencies();
        Assert.Equal(default, latencies.Summary());
        latencies.Add(TimeSpan.FromSeconds(1));
        latencies.Reset();
        Assert.Equal(default, latencies.Summary());
        latencies.Add(TimeSpan.FromSeconds(2));
        Assert.Equal(TimeSpan.FromSeconds(2), latencies.Min);
    }

    [Fact]
    public void Negative_and_huge_latencies_are_clamped_and_still_counted()
    {
        var latencies = new Latencies();
        latencies.Add(TimeSpan.FromTicks(-5));
        latencies.Add(TimeSpan.MaxValue);
        Assert.Equal(2, latencies.Count);
        Assert.Equal(TimeSpan.Zero, latencies.Min);
        Assert.Equal(latencies.Max, latencies.Percentile(1000));
    }

    [Fact]
    public void Recording_a_latency_allocates_no_memory()
    {
        var latencies = new Latencies();
        latencies.Add(TimeSpan.FromMilliseconds(1));
        Assert.Equal(0, Allocated.By(() =>
        {
            for (var i = 0; i < 1000; i++)
                latencies.Add(TimeSpan.FromMicroseconds(i * 37L));
        }));
    }

    private static Latencies Filled(long[] microseconds)
    {
        var latencies = new Latencies();
        foreach (var value in microseconds)
            latencies.Add(TimeSpan.FromMicroseconds(value));
        return latencies;
    }
}
