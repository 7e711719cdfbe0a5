using CsCheck;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>Tests which connections are evicted when partially received requests exceed their shared memory budget.</summary>
public sealed class RequestBudgetTests
{
    private readonly RequestBudget _budget = new(max: 100);
    private readonly List<string> _evicted = [];

    [Fact]
    public void Only_the_connection_that_has_sent_nothing_for_the_longest_time_is_evicted()
    {
        var sending = Waiting("sending", 50);
        var stopped = Waiting("stopped", 20);
        _budget.Set(sending, 50);
        Waiting("newest", 50);
        Assert.Equal(["stopped"], _evicted);

        // The eviction already freed this connection's memory, so closing it must not free it again.
        _budget.Set(stopped, 0);
        Waiting("small", 1);
        Assert.Equal(["stopped", "sending"], _evicted);
    }

    [Fact]
    public void A_connection_paused_by_the_server_is_not_evicted()
    {
        _budget.Protect(Waiting("paused", 60));
        Waiting("newest", 60);
        Assert.Equal(["newest"], _evicted);
    }

    [Fact]
    public void A_lone_incomplete_request_is_not_evicted_even_if_it_exceeds_the_memory_budget()
    {
        Waiting("large", 150);
        Assert.Empty(_evicted);
    }

    [Fact]
    public void Connections_are_always_evicted_in_least_recently_active_order() =>
        Gen.Select(Gen.Int[0, 5], Gen.Int[-20, 120]).Array[0, 60].Sample(static steps =>
        {
            var (budget, evicted, expected) = (new RequestBudget(max: 100), new List<int>(), new List<int>());
            var shares = Enumerable.Range(0, 6).Select(i => new RequestBudget.Share { Evicted = () => evicted.Add(i) }).ToArray();
            var (taken, waiting) = (new int[shares.Length], new List<int>());
            foreach (var (connection, bytes) in steps)
            {
                waiting.Remove(connection);
                if (bytes < 0)
                {
                    budget.Protect(shares[connection]);
                    continue;
                }
                budget.Set(shares[connection], taken[connection] = bytes);
                if (bytes > 0)
                    waiting.Add(connection);
                for (; bytes > 0 && waiting.Count > 0 && taken.Sum() > Math.Max(100, bytes); waiting.RemoveAt(0))
                {
                    expected.Add(waiting[0]);
                    taken[waiting[0]] = 0;
                }
            }
            Assert.Equal(expected, evicted);
        });

    private RequestBudget.Share Waiting(string name, int bytes)
    {
        var share = new RequestBudget.Share { Evicted = () => _evicted.Add(name) };
        _budget.Set(share, bytes);
        return share;
    }
}
