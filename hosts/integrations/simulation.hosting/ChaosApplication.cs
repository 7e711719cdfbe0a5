namespace Quorate.Simulation;

/// <summary>An application on a simulated computer. What a test overrides here holds from the next start of the application.</summary>
public sealed class ChaosApplication
{
    internal ChaosApplication(Func<Task> main) => Main = main;

    internal Func<Task> Main { get; }

    internal Dictionary<string, string> Variables { get; } = new(StringComparer.OrdinalIgnoreCase);

    internal Action<IServiceCollection>? Overrides { get; private set; }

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

    /// <summary>Replaces the database of <c>AddFencing</c>. Each resource of <c>RequireFencingToken</c> becomes a key in it.</summary>
    /// <param name="database">The database that all instances of the application share for their tokens.</param>
    public ChaosApplication UseFencingDatabase(ChaosDatabase database)
    {
        ArgumentNullException.ThrowIfNull(database);
        return ConfigureServices(services => services.AddSingleton<ITokenStore>(new SimulatedTokenStore(database)));
    }
}
