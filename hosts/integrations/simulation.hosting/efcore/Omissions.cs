using System.Collections;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Migrations.Operations;
using Microsoft.EntityFrameworkCore.Storage;

namespace Quorate.Simulation.EntityFramework;

/// <summary>A DbContext feature that cannot be carried over to SQLite.</summary>
/// <param name="Name">The name that a test passes in <c>without</c> to accept the omission.</param>
/// <param name="Reason">Why the feature is lost, worded to follow <paramref name="Name"/> in the failure message.</param>
internal sealed record Omission(string Name, string Reason);

/// <summary>Detects the features that are lost when a context's provider is replaced with SQLite.</summary>
internal static class Omissions
{
    private const BindingFlags Members = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    /// <summary>
    /// Name fragments of provider options that are safe to drop, because they only configure the connection or the SQL dialect.
    /// </summary>
    private static readonly string[] ServerOptions =
        ["DataSource", "Callback", "AdminDatabase", "PostgresVersion", "EngineType", "CompatibilityLevel"];

    /// <summary>
    /// Returns whether the given extension is a plugin for the given database provider, such as its NodaTime or spatial type support.
    /// </summary>
    public static bool IsPlugin(IDbContextOptionsExtension extension, IDbContextOptionsExtension? provider)
    {
        if (provider is null || extension is CoreOptionsExtension)
            return false;
        var library = provider.GetType().Assembly.GetName().Name;
        return extension.GetType().Assembly.GetReferencedAssemblies().Any(reference => reference.Name == library);
    }

    public static IEnumerable<Omission> OfOptions(DbContextOptions options, IDbContextOptionsExtension? provider)
    {
        var onConfiguring = options.ContextType.GetMethod("OnConfiguring", Members, [typeof(DbContextOptionsBuilder)])!;
        if (provider is null && onConfiguring.DeclaringType != typeof(DbContext))
            yield return new(onConfiguring.Name, "chooses the provider, so its options would be lost. Move them to AddDbContext");
        if (options.FindExtension<CoreOptionsExtension>()?.Model is not null)
            yield return new("UseModel", "sets a model that was built for another provider");
        foreach (var plugin in options.Extensions.Where(extension => IsPlugin(extension, provider)))
            yield return new(plugin.GetType().Name, "is a provider plugin");
        foreach (var option in provider is RelationalOptionsExtension ? ChangedOptions(provider) : [])
            yield return new(option, "is an option that only the original provider supports");
    }

    public static IEnumerable<Omission> OfRetries(DbContext context)
    {
        if (context.Database.CreateExecutionStrategy() is ExecutionStrategy strategy && !RetryHooks.RetriesLostConnection(strategy))
            yield return new(strategy.GetType().Name, "would not retry a simulated error. Make it retry a DbException that IsTransient");
    }

    public static IEnumerable<Omission> OfRowVersions(DbContext context, bool createsSchema)
    {
        foreach (var column in ModelSchema.RowVersions(context))
        {
            var name = $"{column.Table.Name}.{column.Name}";
            if (ModelSchema.NewVersionSql(column) is null)
                yield return new(name, "is a row version that cannot be simulated, because it is neither a byte array nor an integer");
            else if (!createsSchema)
                yield return new(name, "is a row version, which SQLite does not update. Pass createSchema: true, which simulates it");
        }
    }

    /// <summary>Returns the migrations with raw SQL, rows or unique indexes that a schema created from the model would lack.</summary>
    /// <param name="context">The context.</param>
    /// <param name="migrations">The steps of each migration.</param>
    public static IEnumerable<Omission> OfMigrations(DbContext context, Dictionary<string, IReadOnlyList<MigrationOperation>> migrations)
    {
        var model = context.GetService<IDesignTimeModel>().Model.GetRelationalModel();
        var dropped = migrations.Values.SelectMany(static steps => steps.OfType<DropIndexOperation>()).Select(static drop => drop.Name);
        return migrations.Where(each => each.Value.Any(IsOutsideModel))
            .Select(static each => new Omission(each.Key, "is a migration with SQL, rows or a unique index missing from the model"));

        bool IsOutsideModel(MigrationOperation step) => step switch
        {
            SqlOperation raw => !SqlStatement.FenceTables.Contains(raw.Sql.Trim()),
            InsertDataOperation rows => model.FindTable(rows.Table, rows.Schema) is { } table && !HasSeedData(table),
            CreateIndexOperation { IsUnique: true } index when !dropped.Contains(index.Name) =>
                model.FindTable(index.Table, index.Schema) is { } table && !HasUniqueIndex(table, index.Columns),
            _ => false,
        };
    }

    /// <summary>Returns the table names that occur in more than one schema.</summary>
    public static IEnumerable<Omission> OfSchemas(IEnumerable<(string? Schema, string Name)> tables) => tables
        .CountBy(static table => table.Name, StringComparer.OrdinalIgnoreCase).Where(static name => name.Value > 1)
        .Select(static name => new Omission(name.Key, "is a table in several schemas, which SQLite would merge. Use a database for each"));

    private static bool HasSeedData(ITable table) =>
        table.EntityTypeMappings.Any(static mapping => mapping.TypeBase is IEntityType entity && entity.GetSeedData().Any());

    private static bool HasUniqueIndex(ITable table, string[] columns) =>
        table.Indexes.Any(index => index.IsUnique && index.Columns.Select(static column => column.Name).SequenceEqual(columns));

    /// <summary>Returns the names of a provider's own options that differ from their defaults.</summary>
    private static IEnumerable<string> ChangedOptions(IDbContextOptionsExtension provider)
    {
        var defaults = Activator.CreateInstance(provider.GetType());
        return provider.GetType().GetProperties(BindingFlags.Instance | BindingFlags.Public)
            .Where(static option => typeof(RelationalOptionsExtension).GetProperty(option.Name) is null)
            .Where(static option => !ServerOptions.Any(part => option.Name.Contains(part, StringComparison.Ordinal)))
            .Where(option => !AreEqual(option.GetValue(provider), option.GetValue(defaults)))
            .Select(static option => option.Name);
    }

    private static bool AreEqual(object? one, object? other) => (one, other) is (IEnumerable first, IEnumerable second)
        ? first.Cast<object>().SequenceEqual(second.Cast<object>())
        : Equals(one, other);
}
