namespace Quorate.Simulation;

/// <summary>Represents an application on a simulated machine. Overrides take effect the next time the application starts.</summary>
public sealed class ChaosApplication
{
    private readonly List<Func<Exception, bool>> _expectations = [];

    internal ChaosApplication(ChaosRun run, Func<Task> main) => (Run, Main) = (run, main);

    internal ChaosRun Run { get; }

    internal Func<Task> Main { get; }

    internal Dictionary<string, string> Variables { get; } = new(StringComparer.OrdinalIgnoreCase);

    internal Action<IServiceCollection>? Overrides { get; private set; }

    /// <summary>A callback that runs in the simulated process once its generic host is built, before <c>Main</c> continues.</summary>
    internal Action<IServiceProvider>? HostBuilt { get; set; }

    /// <summary>The assembly of <c>Main</c>; null if the test supplied a delegate instead.</summary>
    internal Assembly? Assembly { get; set; }

    /// <summary>Whether the application is known to start a generic host, even before it has begun to build one.</summary>
    internal bool NeedsHost =>
        Assembly?.GetReferencedAssemblies().Any(static library => library.Name is "Microsoft.AspNetCore" or "Microsoft.Extensions.Hosting")
        ?? false;

    /// <summary>
    /// The number of consecutive times that the application failed soon after starting, while no faults were being injected.
    /// </summary>
    internal int FailedStarts { get; set; }

    /// <summary>
    /// Overrides a setting with an environment variable that is visible only to this application. It takes precedence over
    /// <c>appsettings.json</c> and is set before <c>Main</c> starts.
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

    /// <summary>Adds or replaces services each time the application builds its host, after the application's own registrations.</summary>
    public ChaosApplication ConfigureServices(Action<IServiceCollection> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        Overrides += configure;
        return this;
    }

    /// <summary>Exposes a simulated database to the application through a connection string.</summary>
    /// <param name="database">The database.</param>
    /// <param name="connectionName">
    /// The name that the application passes to <c>GetConnectionString</c>. The default is the database name.
    /// </param>
    public ChaosApplication UseDatabase(ChaosSqlDatabase database, string? connectionName = null)
    {
        ArgumentNullException.ThrowIfNull(database);
        return UseSetting($"ConnectionStrings:{connectionName ?? database.Name}", database.ConnectionString);
    }

    /// <summary>
    /// Marks an exception as expected, so that the test does not fail if the application logs it as an error or leaves it unobserved in a
    /// task. This also applies to exceptions that wrap it.
    /// </summary>
    /// <typeparam name="TException">The type of the exception, or a base type.</typeparam>
    /// <param name="when">A predicate that determines whether an exception of this type is expected. By default, all are.</param>
    public ChaosApplication ExpectException<TException>(Func<TException, bool>? when = null)
        where TException : Exception
    {
        _expectations.Add(problem => problem is TException typed && (when is null || when(typed)));
        return this;
    }

    /// <summary>Replaces the database used by <c>AddFencing</c>. Each <c>RequireFencingToken</c> resource becomes a key in it.</summary>
    /// <param name="database">The token database shared by all application instances.</param>
    public ChaosApplication UseFencingDatabase(ChaosDatabase database)
    {
        ArgumentNullException.ThrowIfNull(database);
        return ConfigureServices(services => services.AddSingleton<ITokenStore>(new SimulatedTokenStore(database)));
    }

    internal bool Expects(Exception problem) => _expectations.Exists(isExpected => isExpected(problem));
}
