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
    public void Only_pipelined_or_multi_client_requests_count_toward_high_load(uint clients, int requestsPerBatch, bool isHigh)
    {
        Send(clients, requestsPerBatch);
        Assert.Equal(isHigh, _load.IsHigh);
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(2, false)]
    public void Load_still_counts_as_high_for_one_measurement_window_after_requests_stop(int windows, bool isHigh)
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
