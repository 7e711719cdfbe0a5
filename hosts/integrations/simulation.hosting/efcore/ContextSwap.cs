using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;

namespace Quorate.Simulation.EntityFramework;

/// <summary>
/// Redirects one of an application's DbContext types to a simulated database. Its methods run in the application's process.
/// </summary>
/// <param name="empty">Empty options for the type of the context.</param>
/// <param name="database">The database.</param>
/// <param name="createsSchema">Whether to create the schema.</param>
/// <param name="accepted">The names of the unsupported features that the test agrees to run without.</param>
internal sealed class ContextSwap(DbContextOptions empty, ChaosSqlDatabase database, bool createsSchema, string[] accepted)
{
    /// <summary>The name of the provider, its assembly and its package.</summary>
    public const string Sqlite = "Microsoft.EntityFrameworkCore.Sqlite";

    private string _originalProvider = "";

    private static ApplicationProcess Process => ApplicationProcess.Current!;

    private string Name => empty.ContextType.Name;

    /// <summary>
    /// Wraps the <c>DbContextOptions</c> registration so that it selects SQLite. This also covers context pools and factories, which use
    /// the same options.
    /// </summary>
    public void Register(IServiceCollection services)
    {
        var original = services.LastOrDefault(service => service.ServiceType == empty.GetType() && !service.IsKeyedService)
            ?? throw Process.Refuse($"has no DbContextOptions<{Name}> for UseDbContext to change. Add the context with AddDbContext");
        services[services.IndexOf(original)] = new(original.ServiceType, provider => Swap(OptionsIn(provider)), original.Lifetime);

        DbContextOptions OptionsIn(IServiceProvider provider) =>
            (DbContextOptions)(original.ImplementationInstance ?? original.ImplementationFactory?.Invoke(provider) ?? empty);
    }

    /// <summary>Checks the context before the application can use it, and creates its schema.</summary>
    public void Prepare(IServiceProvider services)
    {
        var scope = services.CreateAsyncScope();
        var context = (DbContext)ActivatorUtilities.GetServiceOrCreateInstance(scope.ServiceProvider, empty.ContextType);
        RequireSwapped(context);
        database.ModelTables.UnionWith(context.Model.GetRelationalModel().Tables.Select(static table => (table.Schema, table.Name)));
        Report(Omissions.OfSchemas(database.ModelTables));
        Report([.. Omissions.OfRetries(context), .. Omissions.OfRowVersions(context, createsSchema)]);
        if (createsSchema && !database.CreatedSchemas.Contains(empty.ContextType))
        {
            var migrations = ModelSchema.Migrations(context, _originalProvider);
            Report(Omissions.OfMigrations(context, migrations));
            ModelSchema.Create(context, migrations.Values.SelectMany(static steps => steps), database.ConnectionString);
            database.CreatedSchemas.Add(empty.ContextType);
        }
        scope.DisposeAsync().AsTask().GetAwaiter().GetResult();
    }

    private DbContextOptions Swap(DbContextOptions original)
    {
        var provider = original.Extensions.FirstOrDefault(static extension => extension.Info.IsDatabaseProvider);
        var builder = new DbContextOptionsBuilder(original);
        _originalProvider = provider?.GetType().Assembly.GetName().Name ?? "";
        if (_originalProvider != Sqlite)
        {
            Report(Omissions.OfOptions(original, provider));
            Process.StandInDatabases.Add(database);
            builder = new(WithoutProvider(original, provider));
        }
        builder.UseSqlite(database.ConnectionString);
        if (provider is RelationalOptionsExtension relational)
            builder = new(builder.Options.WithExtension(CopyOptions(relational, RelationalOptionsExtension.Extract(builder.Options))));
        // This warning is spurious here, because all simulated processes in all runs share EF Core's service provider cache.
        builder.ConfigureWarnings(static warnings => warnings.Ignore(CoreEventId.ManyServiceProvidersCreatedWarning));
        // The migrations' model snapshot was generated for another provider, so EF Core would report pending changes.
        if (createsSchema)
            builder.ConfigureWarnings(static warnings => warnings.Ignore(RelationalEventId.PendingModelChangesWarning));
        return builder.Options;
    }

    private DbContextOptions WithoutProvider(DbContextOptions original, IDbContextOptionsExtension? provider) => original.Extensions
        .Where(extension => extension != provider && !Omissions.IsPlugin(extension, provider))
        .Select(static extension => extension is CoreOptionsExtension core ? core.WithModel(null) : extension)
        .Aggregate(empty, static (options, extension) => options.WithExtension(extension));

    /// <summary>Copies the options that all relational providers have, except the connection.</summary>
    private static RelationalOptionsExtension CopyOptions(RelationalOptionsExtension from, RelationalOptionsExtension to)
    {
        to = to.WithExecutionStrategyFactory(from.ExecutionStrategyFactory).WithCommandTimeout(from.CommandTimeout)
            .WithMinBatchSize(from.MinBatchSize).WithMaxBatchSize(from.MaxBatchSize).WithUseRelationalNulls(from.UseRelationalNulls)
            .WithUseParameterizedCollectionMode(from.ParameterizedCollectionMode)
            .WithMigrationsAssembly(from.MigrationsAssembly)
            .WithMigrationsHistoryTableName(from.MigrationsHistoryTableName)
            .WithMigrationsHistoryTableSchema(from.MigrationsHistoryTableSchema);
        if (from.MigrationsAssemblyObject is { } assembly)
            to = to.WithMigrationsAssembly(assembly);
        return from.QuerySplittingBehavior is { } splitting ? to.WithUseQuerySplittingBehavior(splitting) : to;
    }

    private void RequireSwapped(DbContext context)
    {
        const string Advice = "Choose the provider in AddDbContext, not in OnConfiguring, and pass the options to the base constructor";
        try
        {
            if (context.Database.ProviderName != Sqlite)
                throw Process.Refuse($"gives {Name} a provider that UseDbContext cannot replace. {Advice}");
        }
        catch (InvalidOperationException problem)
        {
            throw Process.Refuse($"cannot use {Name} with SQLite: {problem.Message} {Advice}");
        }
    }

    private void Report(IEnumerable<Omission> omissions)
    {
        var open = omissions.Where(omission => !accepted.Contains(omission.Name)).ToList();
        if (open.Count == 0)
            return;
        var reasons = string.Join(' ', open.Select(static omission => $"{omission.Name} {omission.Reason}."));
        var names = string.Join(", ", open.Select(static omission => $"\"{omission.Name}\""));
        throw Process.Refuse($"cannot fully translate {Name} to SQLite. {reasons} To test it anyway, pass without: [{names}]");
    }
}
