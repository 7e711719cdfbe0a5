using Microsoft.Data.Sqlite;
using Quorate;

namespace Billing;

public sealed class SqliteInvoices(IConfiguration settings) : IInvoices
{
    public Task CreateTablesAsync() =>
        RunAsync($"CREATE TABLE IF NOT EXISTS invoices (number INTEGER); {SqlFence.Sqlite.CreateTableSql}", null, default);

    public Task<long> CountAsync(CancellationToken cancellationToken) =>
        RunAsync("SELECT count(*) FROM invoices", null, cancellationToken);

    // This read is guarded too. After it, the previous leader cannot add an invoice that this leader has not seen.
    public Task<long> LastAsync(long fencingToken, CancellationToken cancellationToken) =>
        RunAsync("SELECT max(number) FROM invoices", fencingToken, cancellationToken);

    public Task AddAsync(long number, long fencingToken, CancellationToken cancellationToken) =>
        RunAsync($"INSERT INTO invoices VALUES ({number})", fencingToken, cancellationToken);

    private async Task<long> RunAsync(string sql, long? fencingToken, CancellationToken cancellationToken)
    {
        await using var database = new SqliteConnection(settings.GetConnectionString("invoices"));
        await database.OpenAsync(cancellationToken);
        await using var transaction = database.BeginTransaction();
        if (fencingToken is { } token)
            await SqlFence.Sqlite.GuardAsync(transaction, "invoices", token, cancellationToken);
        await using var command = new SqliteCommand(sql, database, transaction);
        var result = await command.ExecuteScalarAsync(cancellationToken);
        await transaction.CommitAsync(cancellationToken);
        return result as long? ?? 0;
    }
}
