using System.Text.Json;
using Microsoft.Data.Sqlite;
using Quorate;

namespace Shop;

/// <summary>The store in a SQLite file that all processes share.</summary>
public sealed class SqliteStore(IConfiguration settings) : IStore
{
    private static readonly string Schema = $"""
        CREATE TABLE IF NOT EXISTS orders (id INTEGER PRIMARY KEY, payments TEXT);
        CREATE TABLE IF NOT EXISTS receipts (order_id INTEGER, payment TEXT);
        CREATE TABLE IF NOT EXISTS bills (id TEXT PRIMARY KEY, period INTEGER, customer INTEGER);
        CREATE TABLE IF NOT EXISTS shipments (partition_name TEXT, shipped TEXT);
        {SqlFence.Sqlite.CreateTableSql}
        """;

    public async Task<string[]> ReadPaymentsAsync(int order, long? token, CancellationToken cancel)
    {
        var json = await RunAsync($"order-{order}", token, "SELECT payments FROM orders WHERE id = $0", [order], cancel);
        return JsonSerializer.Deserialize<string[]>(json as string ?? "[]")!;
    }

    public Task WritePaymentsAsync(int order, string[] payments, long token, CancellationToken cancel) =>
        RunAsync($"order-{order}", token, "REPLACE INTO orders VALUES ($0, $1)", [order, JsonSerializer.Serialize(payments)], cancel);

    public Task AddReceiptAsync(int order, string payment, CancellationToken cancel) =>
        RunAsync("receipts", token: null, "INSERT INTO receipts VALUES ($0, $1)", [order, payment], cancel);

    public Task AddBillAsync(Bill bill, long token, CancellationToken cancel) =>
        RunAsync("bills", token, "INSERT OR IGNORE INTO bills VALUES ($0, $1, $2)", [bill.Id, bill.Period, bill.Customer], cancel);

    public Task AddShipmentAsync(string partition, long token, CancellationToken cancel) =>
        RunAsync(partition, token, "INSERT INTO shipments VALUES ($0, $1)", [partition, DateTime.UtcNow], cancel);

    private async Task<object?> RunAsync(string key, long? token, string sql, object[] values, CancellationToken cancel)
    {
        await using var database = new SqliteConnection(settings.GetConnectionString("shop"));
        await database.OpenAsync(cancel);
        await using var transaction = database.BeginTransaction();
        await using var schema = new SqliteCommand(Schema, database, transaction);
        await schema.ExecuteNonQueryAsync(cancel);
        if (token is { } given)
            await SqlFence.Sqlite.GuardAsync(transaction, key, given, cancel);
        await using var command = new SqliteCommand(sql, database, transaction);
        command.Parameters.AddRange(values.Select((value, index) => new SqliteParameter($"${index}", value)));
        var result = await command.ExecuteScalarAsync(cancel);
        await transaction.CommitAsync(cancel);
        return result;
    }
}
