namespace Shop;

/// <summary>The caller of the order service. Discovery chooses an instance for each attempt, and the resilience handler retries.</summary>
public sealed class Checkout(IHttpClientFactory clients, Store store, ILogger<Checkout> log) : BackgroundService
{
    private const int Tills = 2, OpenOrders = 8;

    protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
        Task.WhenAll(Enumerable.Range(0, Tills).Select(_ => RunTillAsync(stoppingToken)));

    private async Task RunTillAsync(CancellationToken stopping)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(5));
        while (await timer.WaitForNextTickAsync(stopping))
            await PayAsync(Random.Shared.Next(OpenOrders), Guid.NewGuid().ToString()[..8], stopping);
    }

    private async Task PayAsync(int order, string payment, CancellationToken stopping)
    {
        try
        {
            log.LogInformation("Sending payment {Payment} for order {Order}", payment, order);
            using var response = await clients.CreateClient("orders").PutAsync($"/orders/{order}/payments/{payment}", null, stopping);
            response.EnsureSuccessStatusCode();
            await store.AddReceiptAsync(order, payment, stopping);
        }
        catch (Exception problem) when (!stopping.IsCancellationRequested)
        {
            log.LogWarning("Payment {Payment} is not confirmed: {Reason}", payment, problem.Message);
        }
    }
}
