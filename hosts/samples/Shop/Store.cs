using System.Text.Json;
using Microsoft.Data.Sqlite;
using Quorate;

namespace Shop;

/// <summary>
/// The SQLite database that all processes share. It rejects a fencing token that is lower than the highest seen for the same order, job or
/// partition.
/// </summary>
public sealed class Store(IConfiguration settings)
{
    private static readonly string Schema = $"""
        CREATE TABLE IF NOT EXISTS orders (id INTEGER PRIMARY KEY, payments TEXT);
        CREATE TABLE IF NOT EXISTS receipts (order_id INTEGER, payment TEXT);
        CREATE TABLE IF NOT EXISTS bills (id TEXT PRIMARY KEY, period INTEGER, customer INTEGER);
        CREATE TABLE IF NOT EXISTS shipments (partition_name TEXT, shipped TEXT);
        {SqlFence.Sqlite.CreateTableSql}
        """;

    public Task CreateSchemaAsync() => RunAsync(fence: null, Schema, [], CancellationToken.None);

    public async Task<string[]> ReadPaymentsAsync(int order, long? token, CancellationToken cancel)
    {
        var fence = token is { } given ? new Fence($"order-{order}", given) : null;
        var json = await RunAsync(fence, "SELECT payments FROM orders WHERE id = $0", [order], cancel);
        return JsonSerializer.Deserialize<string[]>(json as string ?? "[]")!;
    }

    public Task WritePaymentsAsync(int order, string[] payments, long token, CancellationToken cancel) =>
        RunAsync(new($"order-{order}", token), "REPLACE INTO orders VALUES ($0, $1)", [order, JsonSerializer.Serialize(payments)], cancel);

    /// <summary>Records that a customer was told of the success of a payment.</summary>
    public Task AddReceiptAsync(int order, string payment, CancellationToken cancel) =>
        RunAsync(fence: null, "INSERT INTO receipts VALUES ($0, $1)", [order, payment], cancel);

    /// <summary>Adds a bill, unless there is one with its id.</summary>
    public Task AddBillAsync(Bill bill, long token, CancellationToken cancel) =>
        RunAsync(new("bills", token), "INSERT OR IGNORE INTO bills VALUES ($0, $1, $2)", [bill.Id, bill.Period, bill.Customer], cancel);

    public Task AddShipmentAsync(string partition, long token, CancellationToken cancel) =>
        RunAsync(new(partition, token), "INSERT INTO shipments VALUES ($0, CURRENT_TIMESTAMP)", [partition], cancel);

    private async Task<object?> RunAsync(Fence? fence, string sql, object[] values, CancellationToken cancel)
    {
        await using var database = new SqliteConnection(settings.GetConnectionString("shop"));
        await database.OpenAsync(cancel);
        await using var command = new SqliteCommand(sql, database);
        command.Parameters.AddRange(values.Select((value, index) => new SqliteParameter($"${index}", value)));
        if (fence is null)
            return await command.ExecuteScalarAsync(cancel);

        await using var transaction = command.Transaction = database.BeginTransaction();
        await SqlFence.Sqlite.GuardAsync(transaction, fence.Resource, fence.Token, cancel);
        var result = await command.ExecuteScalarAsync(cancel);
        await transaction.CommitAsync(cancel);
        return result;
    }

    private sealed record Fence(string Resource, long Token);
}

public sealed record Bill(string Id, long Period, int Customer);
