using Quorate.Simulation;

namespace Shop.Tests;

/// <summary>
/// Simulates the shop's nine processes, its database and three servers: two minutes with faults, then 90 seconds without.
/// </summary>
public static class ShopWorld
{
    private const int Customers = NightlyBilling.Customers;

    public static async Task RunAsync(ChaosWorld world)
    {
        var ensemble = world.Ensemble(members: 3);
        var database = world.SqlDatabase("shop");
        Start(world, database, "orders", "orders-1", "orders-2", "orders-3", "orders-4");
        Start(world, database, "checkout", "checkout-1", "checkout-2");
        Start(world, database, "worker", "worker-1", "worker-2", "worker-3");

        world.RequireAlways(Invariants(database));
        await world.StormAsync(Faults.All, TimeSpan.FromMinutes(2));
        await world.CalmAsync(TimeSpan.FromMinutes(1));
        var receipts = Count("receipts");
        await world.CalmAsync(TimeSpan.FromSeconds(30));
        world.Require([.. Shipping.Partitions.Select(partition => database.Key(partition).KeepsAdvancing)]);
        world.Require(Requirement.That("SellsAgain", () => Count("receipts") > receipts ? null : "Nothing was paid at the end."));

        var due = PeriodOf(ensemble.EarliestTime) - 1;
        var isBilled = Count($"bills WHERE period >= {due} AND customer = {Customers - 1}") > 0;
        world.Require(Requirement.That("BillingCompletes", () => isBilled ? null : $"Period {due} is not billed."));

        long Count(string rows) => database.Query<long>($"SELECT count(*) FROM {rows}")[0];

        static long PeriodOf(DateTimeOffset time) => time.ToUnixTimeSeconds() / 60;
    }

    public static void Start(ChaosWorld world, ChaosSqlDatabase database, string role, params string[] computers)
    {
        foreach (var name in computers)
            world.Computer(name).RunApplication<Orders>()
                .UseSetting("Role", role)
                .UseSetting("BillingSchedule", "* * * * *")
                .UseDatabase(database);
    }

    public static Requirement[] Invariants(ChaosSqlDatabase database) =>
    [
        database.NeverTwoActors,
        database.NoRows("PaidOnce", """
            SELECT format('Payment %s is stored twice.', value) FROM orders, json_each(payments) GROUP BY value HAVING count(*) > 1
            """),
        database.NoRows("PaymentsStay", """
            SELECT format('Payment %s has a receipt, but is not stored.', payment) FROM receipts
            WHERE payment NOT IN (SELECT value FROM orders, json_each(payments))
            """),
        // An invariant is checked after each commit, so only the newest bill can be wrong.
        database.NoRows("BilledOnce", $"""
            WITH newest AS (SELECT rowid AS position, period * {Customers} + customer AS number FROM bills ORDER BY 1 DESC LIMIT 2)
            SELECT format('Bill %d-%d %s.', wrong / {Customers}, wrong % {Customers}, what) FROM (
                SELECT min(last.number, earlier.number + 1) AS wrong,
                    iif(last.number > earlier.number, 'was left out', 'exists twice') AS what
                FROM newest AS last, newest AS earlier WHERE last.position > earlier.position AND last.number <> earlier.number + 1)
            """),
    ];
}
