using Quorate.Kernel;

namespace Quorate.Tests.Frontend;

public class ServerStatisticsTests
{
    [Fact]
    public void Size_statistics_track_the_last_minimum_and_maximum_size()
    {
        var sizes = new SizeStatistics();
        Assert.Equal((-1, -1, -1), (sizes.Last, sizes.Min, sizes.Max));
        foreach (var size in (int[])[5, 0, 3])
            sizes.Add(size);
        Assert.Equal((3, 0, 5), (sizes.Last, sizes.Min, sizes.Max));
    }
}
