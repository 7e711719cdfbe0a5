using System.Net;
using CsCheck;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

public class ConnectionLimiterTests
{
    private static readonly IPAddress One = IPAddress.Parse("10.0.0.1");
    private static readonly IPAddress Two = IPAddress.Parse("10.0.0.2");

    [Fact]
    public void MaxClientCnxns_rejects_connections_only_from_the_address_that_reached_it()
    {
        var limiter = new ConnectionLimiter(2, 100);
        Assert.Null(limiter.Enter(One));
        Assert.Null(limiter.Enter(One));
        Assert.Contains("maxClientCnxns", limiter.Enter(One), StringComparison.Ordinal);
        Assert.Null(limiter.Enter(Two));
        _ = limiter.Leave(One);
        Assert.Null(limiter.Enter(One));
        Assert.Equal(3, limiter.Count);
    }

    [Fact]
    public void A_connection_is_rejected_if_and_only_if_the_per_address_or_total_limit_is_reached() =>
        Gen.Select(Gen.Int[0, 3], Gen.Int[1, 6], Gen.Select(Gen.Bool.Select(static first => first ? One : Two), Gen.Bool).Array[0, 40])
            .Sample(static (perAddress, all, steps) =>
            {
                var (limiter, open) = (new ConnectionLimiter(perAddress, all), new List<IPAddress>());
                foreach (var (address, leaves) in steps)
                {
                    if (leaves && open.Remove(address))
                    {
                        _ = limiter.Leave(address);
                        continue;
                    }
                    var fits = open.Count < all && (perAddress == 0 || open.Count(address.Equals) < perAddress);
                    Assert.Equal(fits, limiter.Enter(address) is null);
                    if (fits)
                        open.Add(address);
                }
                Assert.Equal(open.Count, limiter.Count);
            });

    [Fact]
    public void MaxCnxns_rejects_connections_from_any_address_until_one_closes()
    {
        var limiter = new ConnectionLimiter(0, 2);
        Assert.Null(limiter.Enter(One));
        Assert.Null(limiter.Enter(One));
        Assert.Contains("maxCnxns", limiter.Enter(Two), StringComparison.Ordinal);
        _ = limiter.Leave(One);
        Assert.Null(limiter.Enter(Two));
    }

    [Fact]
    public void Running_out_of_file_descriptors_is_recorded_as_a_shortage()
    {
        var limiter = new ConnectionLimiter(0, 1);
        Assert.Equal(ConnectionShortage.None, limiter.Shortage);
        limiter.RecordShortage();
        Assert.Equal(ConnectionShortage.Descriptors, limiter.Shortage);
    }
}
