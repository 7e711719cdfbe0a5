using Quorate.Hosts.Tcp;
using Quorate.Kernel;

namespace Quorate.Tests.Hosts.Tcp;

public sealed class LoadDetectorTests
{
    private readonly LoadDetector _load = new();

    [Theory]
    [InlineData(1, 1, false)]
    [InlineData(1, 2, true)]
    [InlineData(2, 1, true)]
    public void Only_requests_that_could_share_a_batch_count_toward_high_load(uint clients, int requestsPerBatch, bool isHigh)
    {
        Send(clients, requestsPerBatch);
        Assert.Equal(isHigh, _load.IsHigh);
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(2, false)]
    public void High_load_lasts_for_another_window(int windows, bool isHigh)
    {
        Send(clients: 2, requestsPerBatch: 1);
        _load.BeginBatch(Instant.Origin + windows * LoadDetector.Window);
        Assert.Equal(isHigh, _load.IsHigh);
    }

    private void Send(uint clients, int requestsPerBatch)
    {
        for (var batch = 0u; batch < LoadDetector.HighRequests; batch++)
        {
            _load.BeginBatch(Instant.Origin);
            for (var i = 0; i < requestsPerBatch; i++)
                _load.Count(new(1 + batch % clients));
        }
    }
}
