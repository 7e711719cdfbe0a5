namespace Quorate.Simulation;

/// <summary>An application on a simulated computer. What a test overrides here holds from the next start of the application.</summary>
public sealed class ChaosApplication
{
    private readonly List<Func<Exception, bool>> _expectations = [];

    internal ChaosApplication(ChaosRun run, Func<Task> main) => (Run, Main) = (run, main);

    internal ChaosRun Run { get; }

    internal Func<Task> Main { get; }

    internal Dictionary<string, string> Variables { get; } = new(StringComparer.OrdinalIgnoreCase);

    internal Action<IServiceCollection>? Overrides { get; private set; }

    /// <summary>Runs in the process when its host is built, before <c>Main</c> goes on.</summary>
    internal Action<IServiceProvider>? HostBuilt { get; set; }

    /// <summary>The assembly of <c>Main</c>; null for a function of the test.</summary>
    internal Assembly? Assembly { get; set; }

    /// <summary>Whether the application is known to start a generic host, even before it has begun to build one.</summary>
    internal bool NeedsHost =>
        Assembly?.GetReferencedAssemblies().Any(static library => library.Name is "Microsoft.AspNetCore" or "Microsoft.Extensions.Hosting")
        ?? false;

    /// <summary>How many processes in a row have failed soon after their start, outside of a storm.</summary>
    internal int FailedStarts { get; set; }

    /// <summary>
    /// Overrides a setting with an environment variable that only this application sees. It takes precedence over <c>appsettings.json</c>,
    /// and is there from the first line of <c>Main</c>.
    /// </summary>
    /// <param name="key">A key such as <c>Orders:Limit</c>, or a variable such as <c>DOTNET_ENVIRONMENT</c>.</param>
    /// <param name="value">The value.</param>
    public ChaosApplication UseSetting(string key, string value)
    {
        ArgumentException.ThrowIfNullOrEmpty(key);
        ArgumentNullException.ThrowIfNull(value);
        Variables[key.Replace(":", "__", StringComparison.Ordinal)] = value;
        return this;
    }

    /// <summary>Adds or replaces services, each time that the application builds its host, after its own registrations.</summary>
    public ChaosApplication ConfigureServices(Action<IServiceCollection> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        Overrides += configure;
        return this;
    }

    /// <summary>Gives the application a simulated database, as one of its connection strings.</summary>
    /// <param name="database">The database.</param>
    /// <param name="connectionName">The name that the application passes to <c>GetConnectionString</c>; by default the database's.</param>
    public ChaosApplication UseDatabase(ChaosSqlDatabase database, string? connectionName = null)
    {
        ArgumentNullException.ThrowIfNull(database);
        return UseSetting($"ConnectionStrings:{connectionName ?? database.Name}", database.ConnectionString);
    }

    /// <summary>
    /// Declares an exception as expected. It does not fail the test when the application logs it as an error, or leaves it in a task that
    /// nobody awaits. That also holds for an exception that wraps it.
    /// </summary>
    /// <typeparam name="TException">The type of the exception, or a base type.</typeparam>
    /// <param name="when">Returns whether an exception of this type is expected. By default all are.</param>
    public ChaosApplication ExpectException<TException>(Func<TException, bool>? when = null)
        where TException : Exception
    {
        _expectations.Add(problem => problem is TException typed && (when is null || when(typed)));
        return this;
    }

    /// <summary>Replaces the database of <c>AddFencing</c>. Each resource of <c>RequireFencingToken</c> becomes a key in it.</summary>
    /// <param name="database">The database that all instances of the application share for their tokens.</param>
    public ChaosApplication UseFencingDatabase(ChaosDatabase database)
    {
        ArgumentNullException.ThrowIfNull(database);
        return ConfigureServices(services => services.AddSingleton<ITokenStore>(new SimulatedTokenStore(database)));
    }

    internal bool Expects(Exception problem) => _expectations.Exists(isExpected => isExpected(problem));
}
