using System.ComponentModel.DataAnnotations;
using System.ComponentModel.DataAnnotations.Schema;
using Microsoft.EntityFrameworkCore;

namespace Quorate.Tests.Integrations.Fencing;

/// <summary>Tests that an Entity Framework Core write either has its fencing token checked or fails.</summary>
[Slow]
public sealed class FencingInterceptorTests(Databases databases)
{
    private static readonly Func<Ledger, Task>[] Saves =
    [
        static ledger => ledger.WithNewRow().SaveChangesAsync(Cancel),
        static ledger => Task.FromResult(ledger.WithNewRow().SaveChanges()),
    ];

    private static readonly Func<Ledger, Task>[] Statements =
    [
        static ledger => ledger.Rows.ExecuteDeleteAsync(Cancel),
        static ledger => Task.FromResult(ledger.Rows.ExecuteUpdate(static rows => rows.SetProperty(row => row.Entry, "changed"))),
        static ledger => ledger.Database.ExecuteSqlRawAsync("DELETE FROM ledger", Cancel),
    ];

    [Theory, InlineData(Databases.PostgreSql), InlineData(Databases.Sqlite)]
    public async Task EF_Core_writes_require_a_current_fencing_token_and_a_transaction(string kind)
    {
        var database = await databases.Create(kind);
        Assert.Null(await Run(database, null, false, static ledger => ledger.Database.EnsureCreatedAsync(Cancel)));
        Assert.Null(await Run(database, null, false, static ledger => ledger.Database.MigrateAsync(Cancel)));
        foreach (var statement in Statements)
        {
            Assert.Null(await Run(database, 8, true, statement));
            Assert.Contains("without a transaction", (await Run(database, 8, false, statement))?.Message);
        }
        foreach (var save in Saves)
        {
            Assert.Null(await Run(database, 9, false, save));
            Assert.IsType<StaleFencingTokenException>(await Run(database, 8, false, save));
        }
        foreach (var write in Saves.Concat(Statements))
        {
            Assert.IsType<StaleFencingTokenException>(await Run(database, 8, true, write));
            Assert.Contains("without a fencing token", (await Run(database, null, true, write))?.Message);
        }
        Assert.Equal(Saves.Length, (await database.Entries()).Count);
    }

    [Fact]
    public async Task EF_Core_queries_are_fenced_only_inside_a_transaction_that_has_a_token()
    {
        var database = await databases.Create(Databases.Sqlite);
        Assert.Null(await Run(database, 9, true, Query));
        Assert.IsType<StaleFencingTokenException>(await Run(database, 7, true, Query));
        Assert.Null(await Run(database, 7, false, Query));
        Assert.Null(await Run(database, null, true, Query));

        static Task Query(Ledger ledger) => ledger.Rows.ToListAsync(Cancel);
    }

    [Fact]
    public async Task The_tokens_of_different_resources_are_not_compared()
    {
        var database = await databases.Create(Databases.Sqlite);
        foreach (var save in Saves)
        {
            Assert.Null(await Run(database, 9, false, save, "/invoices/1"));
            Assert.Null(await Run(database, 8, false, save, "/invoices/2"));
            var stale = Assert.IsType<StaleFencingTokenException>(await Run(database, 7, false, save, "/invoices/2"));
            Assert.Equal(("/invoices/2", 8), (stale.Resource, stale.HighestToken));
        }
    }

    private static async Task<Exception?> Run(
        Database database, long? token, bool inTransaction, Func<Ledger, Task> work, string resource = "ledger")
    {
        using var scope = token is null ? null : FencingScope.Begin(resource, token.Value);
        await using var ledger = new Ledger(database);
        await using var transaction = inTransaction ? await ledger.Database.BeginTransactionAsync(Cancel) : null;
        var error = await Record.ExceptionAsync(() => work(ledger));
        if (error is null && transaction is not null)
            await transaction.CommitAsync(Cancel);
        return error?.GetBaseException();
    }

    [Table("ledger")]
    private sealed record Row([property: Key, Column("entry")] string Entry);

    private sealed class Ledger(Database database) : DbContext
    {
        public DbSet<Row> Rows => Set<Row>();

        public Ledger WithNewRow()
        {
            Rows.Add(new($"{Guid.NewGuid()}"));
            return this;
        }

        protected override void OnConfiguring(DbContextOptionsBuilder options) =>
            (database.Fence == SqlFence.Sqlite
                ? options.UseSqlite(database.ConnectionString)
                : options.UseNpgsql(database.ConnectionString))
            .AddInterceptors(new FencingInterceptor(database.Fence));
    }
}
