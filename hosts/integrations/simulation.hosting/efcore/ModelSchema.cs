using System.Data;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Migrations.Operations;

namespace Quorate.Simulation.EntityFramework;

/// <summary>Creates the SQLite schema for the model of an EF Core context.</summary>
/// <remarks>
/// EnsureCreated is not enough: it skips a database that has any table, and handles neither row versions nor migration history.
/// </remarks>
internal static class ModelSchema
{
    public static IEnumerable<IColumn> RowVersions(DbContext context) =>
        context.Model.GetRelationalModel().Tables.SelectMany(static table => table.Columns).Where(static column => column.IsRowVersion);

    /// <summary>
    /// Returns the SQL expression that generates a new value for the given row version column, or null if the column's type is unsupported.
    /// </summary>
    public static string? NewVersionSql(IColumn column) => Type.GetTypeCode(column.ProviderClrType) switch
    {
        TypeCode.Int32 or TypeCode.UInt32 or TypeCode.Int64 or TypeCode.UInt64 => $"random() & {int.MaxValue}",
        _ when column.ProviderClrType == typeof(byte[]) => "randomblob(8)",
        _ => null,
    };

    /// <summary>Returns the steps of each migration.</summary>
    /// <param name="context">The context.</param>
    /// <param name="provider">The name of the original provider, which a migration can read from <c>ActiveProvider</c>.</param>
    public static Dictionary<string, IReadOnlyList<MigrationOperation>> Migrations(DbContext context, string provider)
    {
        var assembly = context.GetService<IMigrationsAssembly>();
        return assembly.Migrations.ToDictionary(
            static each => each.Key, each => assembly.CreateMigration(each.Value, provider).UpOperations);
    }

    /// <summary>Creates the missing schema objects in one transaction, bypassing the context's interceptors.</summary>
    public static void Create(DbContext context, IEnumerable<MigrationOperation> migrationSteps, string connectionString)
    {
        using var connection = new SqliteConnection(connectionString);
        connection.Open();
        using var transaction = connection.BeginTransaction(IsolationLevel.Serializable);
        var existing = ExistingTables(transaction);
        foreach (var sql in Tables(context, existing).Concat(Triggers(context)).Concat(Fences(migrationSteps)).Concat(History(context)))
        {
            using var command = new SqliteCommand(sql, connection, transaction);
            command.ExecuteNonQuery();
        }
        transaction.Commit();
    }

    private static HashSet<string> ExistingTables(SqliteTransaction transaction)
    {
        using var command = new SqliteCommand("SELECT name FROM sqlite_schema", transaction.Connection, transaction);
        using var reader = command.ExecuteReader();
        var names = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        while (reader.Read())
            names.Add(reader.GetString(0));
        return names;
    }

    /// <summary>Returns the statements for the missing tables, with their indexes and their seed data.</summary>
    private static IEnumerable<string> Tables(DbContext context, HashSet<string> existing)
    {
        var model = context.GetService<IDesignTimeModel>().Model;
        var tables = model.GetRelationalModel();
        var operations = context.GetService<IMigrationsModelDiffer>().GetDifferences(source: null, tables)
            .Where(operation => operation is not ITableMigrationOperation change || !existing.Contains(change.Table)).ToList();
        var columns = operations.OfType<CreateTableOperation>().SelectMany(static table => table.Columns);
        foreach (var column in columns.Where(static column => column.IsRowVersion))
            column.DefaultValueSql ??= NewVersionSql(tables.FindTable(column.Table, column.Schema)!.FindColumn(column.Name)!);
        return context.GetService<IMigrationsSqlGenerator>().Generate(operations, model).Select(static command => command.CommandText);
    }

    /// <summary>Returns the statement for the table of fencing tokens, if a migration creates it. The model does not have it.</summary>
    private static IEnumerable<string> Fences(IEnumerable<MigrationOperation> migrationSteps) => migrationSteps.OfType<SqlOperation>()
        .Where(static step => SqlStatement.FenceTables.Any(table => step.Sql.Contains(table, StringComparison.Ordinal)))
        .Select(static _ => SqlFence.Sqlite.CreateTableSql);

    // These are BEFORE triggers, because EF Core reads the new version with RETURNING, which does not see the changes of an AFTER trigger.
    private static IEnumerable<string> Triggers(DbContext context) => RowVersions(context)
        .Where(static column => NewVersionSql(column) is not null)
        .Select(static column => $"""
            CREATE TRIGGER IF NOT EXISTS "row version {column.Table.Name}.{column.Name}" BEFORE UPDATE ON "{column.Table.Name}" BEGIN
                UPDATE "{column.Table.Name}" SET "{column.Name}" = {NewVersionSql(column)} WHERE _rowid_ = OLD._rowid_;
            END
            """);

    /// <summary>Returns the statements that record all migrations as applied, so that the application's Migrate runs none.</summary>
    private static IEnumerable<string> History(DbContext context)
    {
        var history = context.GetService<IHistoryRepository>();
        foreach (var id in context.Database.GetMigrations())
        {
            yield return history.GetCreateIfNotExistsScript();
            yield return history.GetDeleteScript(id);
            yield return history.GetInsertScript(new(id, ProductInfo.GetVersion()));
        }
    }
}
