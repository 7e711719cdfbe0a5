using Quorate;
using Quorate.Simulation;

namespace Billing.Tests;

public sealed class InvoiceRunTests
{
    [Fact]
    public void No_invoice_number_is_used_twice() => Chaos.Check(seeds: 10, world => TwoInstances(world, isGuarded: true));

    [Fact]
    public void Without_the_guard_a_number_is_used_twice()
    {
        const string Scenario = """
            seed 4
            members 1
            client 1 program=billing-1
            warm-up 3s
            at 284s pause 1 for 11s
            """;
        var found = Assert.Throws<ChaosException>(() => Chaos.Replay(Scenario, world => TwoInstances(world, isGuarded: false)));
        TestContext.Current.TestOutputHelper?.WriteLine(found.Message);
        Assert.Equal("UniqueNumbers", found.Verdict);
    }

    private static async Task TwoInstances(ChaosWorld world, bool isGuarded)
    {
        var ensemble = world.Ensemble(members: 3);
        var database = world.Database("database", comparesTokens: isGuarded);
        var invoices = new SimulatedInvoices(database);
        foreach (var name in (string[])["billing-1", "billing-2"])
            world.Computer(name).Run(async computer =>
            {
                await using var quorate = new QuorateConnection(computer.Options(ensemble));
                await quorate.Election("/billing/invoice-run").RunAsync(new InvoiceRun(invoices, computer.Time).LeadAsync);
            });

        await world.StormAsync(Faults.All, TimeSpan.FromMinutes(5));
        await world.CalmAsync(TimeSpan.FromMinutes(1));
        world.Require(database.NeverTwoActors, database.KeepsAdvancing, Requirement.That("UniqueNumbers", invoices.Duplicate));
    }

    private sealed class SimulatedInvoices(ChaosDatabase database) : IInvoices
    {
        private readonly List<long> _numbers = [];

        public async Task<long> LastAsync(long fencingToken, CancellationToken cancellationToken) =>
            await database.TransactAsync(fencingToken, "read the last number", () => _numbers.DefaultIfEmpty().Max(), cancellationToken);

        public async Task AddAsync(long number, long fencingToken, CancellationToken cancellationToken) =>
            await database.TransactAsync(fencingToken, $"add invoice {number}", () => _numbers.Add(number), cancellationToken);

        public string? Duplicate() => _numbers.CountBy(number => number).Where(used => used.Value > 1)
            .Select(used => $"Invoice {used.Key} exists twice.").FirstOrDefault();
    }
}
