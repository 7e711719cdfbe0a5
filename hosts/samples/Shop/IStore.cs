namespace Shop;

/// <summary>The database. It refuses a fencing token that is lower than the highest one of the same order, job or partition.</summary>
public interface IStore
{
    Task<string[]> ReadPaymentsAsync(int order, long? token, CancellationToken cancel);

    Task WritePaymentsAsync(int order, string[] payments, long token, CancellationToken cancel);

    /// <summary>Records that a customer was told of the success of a payment.</summary>
    Task AddReceiptAsync(int order, string payment, CancellationToken cancel);

    /// <summary>Adds a bill, unless there is one with its id.</summary>
    Task AddBillAsync(Bill bill, long token, CancellationToken cancel);

    Task AddShipmentAsync(string partition, long token, CancellationToken cancel);
}

public sealed record Bill(string Id, long Period, int Customer);
