using Quorate.Simulation;

namespace Shop.Tests;

/// <summary>The model of the database. Its data outlive the crashes of the computers.</summary>
public sealed class SimulatedStore(ChaosDatabase database) : IStore
{
    private readonly Dictionary<int, string[]> _payments = [];
    private readonly List<(int Order, string Payment)> _receipts = [];
    private readonly OrderedDictionary<string, Bill> _bills = [];

    public int Receipts => _receipts.Count;

    public async Task<string[]> ReadPaymentsAsync(int order, long? token, CancellationToken cancel) => token is { } given
        ? await database.Key($"order-{order}").TransactAsync(given, "read", () => PaymentsOf(order), cancel)
        : await database.Key($"order-{order}").TransactAsync("read", () => PaymentsOf(order), cancel);

    public async Task WritePaymentsAsync(int order, string[] payments, long token, CancellationToken cancel) =>
        await database.Key($"order-{order}").TransactAsync(token, $"add payment {payments[^1]}", () => _payments[order] = payments, cancel);

    public async Task AddReceiptAsync(int order, string payment, CancellationToken cancel) =>
        await database.TransactAsync($"add receipt {payment}", () => _receipts.Add((order, payment)), cancel);

    public async Task AddBillAsync(Bill bill, long token, CancellationToken cancel) =>
        await database.Key("bills").TransactAsync(token, $"add bill {Name(Number(bill))}", () => _bills.TryAdd(bill.Id, bill), cancel);

    public async Task AddShipmentAsync(string partition, long token, CancellationToken cancel) =>
        await database.Key(partition).TransactAsync(token, "ship", () => { }, cancel);

    public string? FindDoublePayment() => _payments.Values.Where(payments => payments.Count(payments[^1]) > 1)
        .Select(payments => $"Payment {payments[^1]} is stored twice.").FirstOrDefault();

    public string? FindLostPayment() => _receipts.Where(receipt => !PaymentsOf(receipt.Order).Contains(receipt.Payment))
        .Select(receipt => $"Payment {receipt.Payment} has a receipt, but is not stored.").FirstOrDefault();

    // An invariant is checked after each transaction, so only the newest bill can be wrong.
    public string? FindWrongBill() => _bills.Values.TakeLast(2).Select(Number).ToList() switch
    {
        [var before, var last] when last <= before => $"Bill {Name(last)} exists twice.",
        [var before, var last] when last > before + 1 => $"Bill {Name(before + 1)} was left out.",
        _ => null,
    };

    public bool IsBilled(long period) => _bills.Values.Any(bill => Number(bill) + 1 >= (period + 1) * NightlyBilling.Customers);

    private string[] PaymentsOf(int order) => _payments.GetValueOrDefault(order, []);

    private static long Number(Bill bill) => bill.Period * NightlyBilling.Customers + bill.Customer;

    private static string Name(long number) => $"{number / NightlyBilling.Customers}-{number % NightlyBilling.Customers}";
}
