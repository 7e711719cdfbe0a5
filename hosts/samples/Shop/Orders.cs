using Quorate;

namespace Shop;

/// <summary>The order service. Any instance can change any order, while it holds the lock of that order.</summary>
public sealed class Orders(QuorateConnection quorate, Store store, ILogger<Orders> log)
{
    public Task<string[]> ListAsync(int order, CancellationToken aborted) => store.ReadPaymentsAsync(order, token: null, aborted);

    public async Task<IResult> PayAsync(int order, string payment, CancellationToken aborted)
    {
        await using var lease = await quorate.Lock($"/shop/orders/{order}").TryAcquireAsync(TimeSpan.FromSeconds(5), aborted);
        if (lease is not { MayAct: true })
            return Results.StatusCode(StatusCodes.Status503ServiceUnavailable);

        // The read is fenced too, so that the store rejects any delayed write from the previous lock holder after this point.
        var payments = await store.ReadPaymentsAsync(order, lease.FencingToken, lease.CancellationToken);

        // A caller that got no answer sends the same payment again.
        if (payments.Contains(payment))
            return Results.Ok();

        // After a pause of the process, the cancellation can come late.
        if (!lease.MayAct)
            return Results.StatusCode(StatusCodes.Status503ServiceUnavailable);

        await store.WritePaymentsAsync(order, [.. payments, payment], lease.FencingToken, lease.CancellationToken);
        log.LogInformation("Added payment {Payment} to order {Order}", payment, order);
        return Results.Ok();
    }
}
