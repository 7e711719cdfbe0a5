using Microsoft.EntityFrameworkCore;

namespace Quorate.Simulation;

/// <summary>The method that puts a context of EF Core 10 onto a simulated database.</summary>
public static class ChaosEntityFramework
{
    /// <summary>
    /// Replaces the provider of a context, such as that for PostgreSQL or SQL Server, with SQLite on a simulated database. The context
    /// keeps its other options, its interceptors and its retries, and its transactions are READ COMMITTED by default. What cannot be
    /// carried over fails the run with the verdict <c>Escape</c>, when the application builds its host.
    /// </summary>
    /// <typeparam name="TContext">The class of a context that the application adds to its services, also as a pool or factory.</typeparam>
    /// <param name="application">The application.</param>
    /// <param name="database">The database.</param>
    /// <param name="createSchema">
    /// Whether to create the missing tables of the model when the host is built. Row versions then work, and migrations count as applied.
    /// </param>
    /// <param name="without">What the test may leave out, by the names in the message of a failed run.</param>
    /// <exception cref="ArgumentException">The type is not a DbContext.</exception>
    /// <exception cref="InvalidOperationException">The test project lacks the package Microsoft.EntityFrameworkCore.Sqlite.</exception>
    public static ChaosApplication UseDbContext<TContext>(
        this ChaosApplication application, ChaosSqlDatabase database, bool createSchema = false, IEnumerable<string>? without = null)
        where TContext : class   // with DbContext as the constraint, this class could not be loaded without EF Core
    {
        ArgumentNullException.ThrowIfNull(application);
        ArgumentNullException.ThrowIfNull(database);
        if (!typeof(TContext).IsAssignableTo(typeof(DbContext)))
            throw new ArgumentException($"{typeof(TContext)} is not a DbContext. Name the class of your context.");
        if (Type.GetType($"Microsoft.EntityFrameworkCore.SqliteDbContextOptionsBuilderExtensions, {ContextSwap.Sqlite}") is null)
            throw new InvalidOperationException($"UseDbContext needs the package {ContextSwap.Sqlite}. Add it to the test project.");
        var empty = (DbContextOptions)Activator.CreateInstance(typeof(DbContextOptions<>).MakeGenericType(typeof(TContext)))!;
        var swap = new ContextSwap(empty, database, createSchema, [.. without ?? []]);
        application.HostBuilt += swap.Prepare;
        return application.ConfigureServices(swap.Register);
    }
}
