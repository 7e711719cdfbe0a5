using Microsoft.EntityFrameworkCore;

namespace Quorate.Simulation;

/// <summary>Provides an extension method for running an EF Core 10 context against a simulated database.</summary>
public static class ChaosEntityFramework
{
    /// <summary>
    /// Replaces a context's provider, such as PostgreSQL or SQL Server, with SQLite on a simulated database. The context keeps its other
    /// options, interceptors and retry behavior, and its transactions default to READ COMMITTED. Anything that cannot be carried over fails
    /// the run with the <c>Escape</c> verdict when the application builds its host.
    /// </summary>
    /// <typeparam name="TContext">A context type that the application registers, either directly or through a pool or factory.</typeparam>
    /// <param name="application">The application.</param>
    /// <param name="database">The database.</param>
    /// <param name="createSchema">
    /// Whether to create the model's missing tables when the host is built. This also enables row versions and treats migrations as
    /// applied.
    /// </param>
    /// <param name="without">The features that the test may omit, as named in the failure message.</param>
    /// <exception cref="ArgumentException">The type is not a DbContext.</exception>
    /// <exception cref="InvalidOperationException">
    /// The test project does not reference the Microsoft.EntityFrameworkCore.Sqlite package.
    /// </exception>
    public static ChaosApplication UseDbContext<TContext>(
        this ChaosApplication application, ChaosSqlDatabase database, bool createSchema = false, IEnumerable<string>? without = null)
        where TContext : class   // with DbContext as the constraint, this class could not be loaded without EF Core
    {
        ArgumentNullException.ThrowIfNull(application);
        ArgumentNullException.ThrowIfNull(database);
        if (!typeof(TContext).IsAssignableTo(typeof(DbContext)))
            throw new ArgumentException($"{typeof(TContext)} is not a DbContext. Specify your context class.");
        if (Type.GetType($"Microsoft.EntityFrameworkCore.SqliteDbContextOptionsBuilderExtensions, {ContextSwap.Sqlite}") is null)
            throw new InvalidOperationException($"UseDbContext needs the package {ContextSwap.Sqlite}. Add it to the test project.");
        var empty = (DbContextOptions)Activator.CreateInstance(typeof(DbContextOptions<>).MakeGenericType(typeof(TContext)))!;
        var swap = new ContextSwap(empty, database, createSchema, [.. without ?? []]);
        application.HostBuilt += swap.Prepare;
        return application.ConfigureServices(swap.Register);
    }
}
