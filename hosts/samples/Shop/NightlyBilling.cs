using System.Text.Json;
using Quorate;

namespace Shop;

/// <summary>The job that bills each customer once in each run. A run that is repeated continues at its checkpoint.</summary>
public sealed class NightlyBilling(QuorateConnection quorate, Store store, ILogger<NightlyBilling> log) : IScheduledJob
{
    public const int Customers = 10;

    private const string CheckpointPath = "/shop/billing/checkpoint";

    public async ValueTask RunAsync(ScheduledRun run)
    {
        var cancellationToken = run.Leadership.CancellationToken;
        var period = run.DueTime.ToUnixTimeSeconds() / 60;
        var checkpoint = await LoadAsync(cancellationToken);
        var step = checkpoint.Period == period ? checkpoint : new(period, Customer: 0);
        log.LogInformation("Billing continues with bill {Bill}", step.Id);

        for (; step.Customer < Customers; step = step.Next())
        {
            await SaveAsync(step, run.Leadership, cancellationToken);
            var isCatchingUp = DateTimeOffset.UtcNow - run.DueTime > TimeSpan.FromMinutes(1);
            if (!isCatchingUp)
                await Task.Delay(TimeSpan.FromSeconds(1), cancellationToken);   // throttle, so that orders can use the database
            if (!run.Leadership.MayAct)
                return;   // after a pause of the process, the cancellation can come late
            await store.AddBillAsync(new(step.Id, step.Period, step.Customer), run.Leadership.FencingToken, cancellationToken);
        }
    }

    // The servers carry out this transaction only while the leadership lasts.
    private static async Task SaveAsync(Step step, Leadership leadership, CancellationToken cancel) =>
        await leadership.Transaction().SetData(CheckpointPath, JsonSerializer.SerializeToUtf8Bytes(step)).CommitAsync(cancel);

    private async Task<Step> LoadAsync(CancellationToken cancel)
    {
        await quorate.EnsureExistsAsync(CheckpointPath, cancel);
        var (saved, _) = await quorate.GetDataAsync(CheckpointPath, cancel);
        return saved.Length > 0 ? JsonSerializer.Deserialize<Step>(saved) : default;
    }

    private readonly record struct Step(long Period, int Customer)
    {
        // A step that is repeated has the same id, so the store ignores it.
        public string Id => $"{Period}-{Customer}";

        public Step Next() => this with { Customer = Customer + 1 };
    }
}
