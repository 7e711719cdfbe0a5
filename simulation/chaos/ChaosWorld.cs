namespace Quorate.Simulation;

/// <summary>
/// A simulated world with an ensemble, computers that run your code, and faults. Set up the world first. Time starts with the first
/// <see cref="StormAsync"/> or <see cref="CalmAsync"/>, after a warm-up of a few seconds.
/// </summary>
public sealed class ChaosWorld
{
    private readonly ChaosRun _run;

    internal ChaosWorld(ChaosRun run) => _run = run;

    internal ChaosRun ChaosRun => _run;

    /// <summary>The seed of all random numbers in this world.</summary>
    public ulong Seed => _run.Seed;

    /// <summary>Adds the ensemble. A world has only one.</summary>
    /// <param name="members">The number of voting members, 1 to 9.</param>
    /// <param name="settings">The settings of the members, or null for the defaults.</param>
    /// <exception cref="InvalidOperationException">The world already has an ensemble, or time has started.</exception>
    public ChaosEnsemble Ensemble(int members = 3, Settings? settings = null)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(members, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(members, 9);
        return _run.NewEnsemble(members, settings ?? new());
    }

    /// <summary>Returns the computer with this name, and adds it if there is none.</summary>
    /// <param name="name">The name: letters, digits, dashes, dots and underscores.</param>
    public ChaosComputer Computer(string name) => _run.ComputerOf(name);

    /// <summary>Returns the resource with this name, and adds it if there is none.</summary>
    /// <param name="name">The name of the resource.</param>
    /// <param name="comparesTokens">
    /// Whether the resource refuses tokens older than the newest it has seen. Many real resources cannot do this;
    /// <see cref="ChaosResource.NeverAcceptsOlder"/> shows the consequences. Only the first call for a name sets this.
    /// </param>
    public ChaosResource Resource(string name, bool comparesTokens = true) =>
        _run.ResourceOf(name, () => new ChaosResource(_run, name, comparesTokens));

    /// <summary>Returns the guarded database with this name, and adds it if there is none.</summary>
    /// <inheritdoc cref="Resource"/>
    public ChaosDatabase Database(string name, bool comparesTokens = true) =>
        _run.ResourceOf(name, () => new ChaosDatabase(_run, name, comparesTokens));

    /// <summary>Returns the fenced web service with this name, and adds it if there is none.</summary>
    /// <param name="name">The name of the service.</param>
    /// <param name="respond">Handles an accepted request, given with its body as UTF-8 text. By default the answer is 200.</param>
    /// <param name="comparesTokens">Whether the service refuses tokens older than the newest it has seen.</param>
    public ChaosWebService WebService(
        string name, Func<HttpRequestMessage, string, HttpResponseMessage>? respond = null, bool comparesTokens = true) =>
        _run.ResourceOf(name, () => new ChaosWebService(_run, name, respond, comparesTokens));

    /// <summary>
    /// Excludes a type from the scan for real time, randomness and hash codes, such as DateTime.UtcNow or Guid.NewGuid. Use it for code
    /// that does not run in the simulation, such as a production clock that your test replaces. If the code runs after all, a difference
    /// between two runs reveals it, except for hash codes.
    /// </summary>
    /// <param name="type">The type. Nested types and lambdas are included.</param>
    /// <exception cref="InvalidOperationException">Time has started in the world.</exception>
    public void Trust(Type type)
    {
        ArgumentNullException.ThrowIfNull(type);
        _run.Trust(type);
    }

    /// <summary>Lets virtual time pass with faults. All faults end with the period. The call must be awaited.</summary>
    /// <param name="faults">The classes of faults that may occur. The seed decides which occur, when, how often and for how long.</param>
    /// <param name="duration">The length of the period, in virtual time.</param>
    public ValueTask StormAsync(Faults faults, TimeSpan duration) => new(_run.PassTime(faults, duration));

    /// <summary>Lets virtual time pass without faults. The call must be awaited.</summary>
    /// <param name="duration">The length of the period, in virtual time.</param>
    public ValueTask CalmAsync(TimeSpan duration) => new(_run.PassTime(Faults.None, duration));

    /// <summary>Fails the run if a requirement does not hold.</summary>
    public void Require(params IReadOnlyList<Requirement> requirements)
    {
        ArgumentNullException.ThrowIfNull(requirements);
        _run.Require(requirements);
    }

    /// <summary>
    /// Adds invariants: requirements that are checked after each action on a resource, once a second, and after each storm and calm.
    /// The run and its story end at the action that breaks one.
    /// </summary>
    public void RequireAlways(params IReadOnlyList<Requirement> invariants)
    {
        ArgumentNullException.ThrowIfNull(invariants);
        _run.Invariants.AddRange(invariants);
    }
}
