namespace Quorate.Simulation.Applications;

/// <summary>
/// Stores the fencing middleware's tokens in a simulated database. A request locks its row until it completes or its process exits.
/// </summary>
internal sealed class SimulatedTokenStore(ChaosDatabase database) : ITokenStore
{
    private static readonly TimeSpan LockRetry = TimeSpan.FromMilliseconds(50);
    private static readonly ConditionalWeakTable<ChaosDatabase, ApplicationProcess> Holders = [];

    public async Task RunAsync(string resource, long token, Func<Task> request, CancellationToken cancellationToken)
    {
        var row = database.Key(resource);
        while (Holders.TryGetValue(row, out var holder) && !holder.IsOver)
            await Task.Delay(LockRetry, cancellationToken);
        Holders.AddOrUpdate(row, ApplicationProcess.Current!);
        try
        {
            await row.TransactAsync(token, "admit a request", static () => { }, cancellationToken);
            await request();
        }
        finally
        {
            Holders.Remove(row);
        }
    }
}
