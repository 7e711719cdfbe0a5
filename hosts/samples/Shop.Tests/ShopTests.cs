using Quorate.Simulation;

namespace Shop.Tests;

[NeedsDotnet10]
public sealed class ShopTests
{
    [Fact]
    public void The_shop_survives_all_faults() => Chaos.Check(seeds: 20, ShopWorld.RunAsync);
}
