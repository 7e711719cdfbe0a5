using System.Text.Json;
using Quorate;

namespace Shop;

/// <summary>The job that bills each customer once in each period. A new leader continues at the checkpoint of the previous one.</summary>
public sealed class NightlyBilling(QuorateConnection quorate, Store store, IConfiguration settings, ILogger<NightlyBilling> log)
    : ILeaderService
{
    public const int Customers = 10;

    private const string CheckpointPath = "/shop/billing/checkpoint";

    private long CurrentPeriod => (DateTime.UtcNow - DateTime.UnixEpoch).Ticks / settings.GetValue<TimeSpan>("BillingPeriod").Ticks;

    public async ValueTask LeadAsync(Leadership leadership, CancellationToken cancellationToken)
    {
        await quorate.EnsureExistsAsync(CheckpointPath, cancellationToken);
        var (saved, _) = await quorate.GetDataAsync(CheckpointPath, cancellationToken);
        var step = saved.Length > 0 ? JsonSerializer.Deserialize<Step>(saved) : new(CurrentPeriod, Customer: 0);
        log.LogInformation("Billing continues with bill {Bill}", step.Id);

        for (; ; step = step.Next())
        {
            await SaveAsync(step, leadership, cancellationToken);
            while (CurrentPeriod < step.Period)
                await Task.Delay(TimeSpan.FromSeconds(1), cancellationToken);
            await store.AddBillAsync(new(step.Id, step.Period, step.Customer), leadership.FencingToken, cancellationToken);
        }
    }

    // The servers carry out this transaction only while the leadership lasts.
    private static async Task SaveAsync(Step step, Leadership leadership, CancellationToken cancel) =>
        await leadership.Transaction().SetData(CheckpointPath, JsonSerializer.SerializeToUtf8Bytes(step)).CommitAsync(cancel);

    private readonly record struct Step(long Period, int Customer)
    {
        // A step that is repeated has the same id, so the store ignores it.
        public string Id => $"{Period}-{Customer}";

        public Step Next() => Customer + 1 < Customers ? new(Period, Customer + 1) : new(Period + 1, Customer: 0);
    }
}
