using Microsoft.Extensions.DependencyInjection;
using Quorate.Simulation;

namespace Shop.Tests;

/// <summary>The nine processes of the shop and three servers, in two minutes of faults and 90 seconds without.</summary>
public static class ShopWorld
{
    private static readonly string[] Workers = ["worker-1", "worker-2", "worker-3"];

    public static async Task RunAsync(ChaosWorld world)
    {
        world.Ensemble(members: 3);
        var database = world.Database("shop");
        var store = new SimulatedStore(database);
        Start(world, store, "orders", "orders-1", "orders-2", "orders-3", "orders-4");
        Start(world, store, "checkout", "checkout-1", "checkout-2");
        Start(world, store, "worker", Workers);

        world.RequireAlways(database.NeverTwoActors, Requirement.That("PaidOnce", store.FindDoublePayment));
        world.RequireAlways(Requirement.That("PaymentsStay", store.FindLostPayment), Requirement.That("BilledOnce", store.FindWrongBill));
        await world.StormAsync(Faults.All, TimeSpan.FromMinutes(2));
        await world.CalmAsync(TimeSpan.FromMinutes(1));
        var receipts = store.Receipts;
        await world.CalmAsync(TimeSpan.FromSeconds(30));
        world.Require([.. Shipping.Partitions.Select(partition => database.Key(partition).KeepsAdvancing)]);
        world.Require(Requirement.That("SellsAgain", () => store.Receipts > receipts ? null : "Nothing was paid at the end."));

        // The wall clocks have jumped. Whoever leads, the period before that of the slowest clock is due.
        var due = Workers.Min(name => world.Computer(name).Time.GetUtcNow().ToUnixTimeSeconds() / 60) - 1;
        world.Require(Requirement.That("BillingCompletes", () => store.IsBilled(due) ? null : $"Period {due} is not billed."));
    }

    public static void Start(ChaosWorld world, IStore store, string role, params string[] computers)
    {
        foreach (var name in computers)
            world.Computer(name).RunApplication<Orders>()
                .UseSetting("Role", role)
                .UseSetting("BillingPeriod", "00:01:00")
                .ConfigureServices(services => services.AddSingleton<IStore>(store));
    }
}
