namespace Quorate.Simulation;

/// <summary>
/// Represents a simulated world with a cluster, machines that run your code, and faults. Set up the world first; the simulation starts with
/// the first call to <see cref="StormAsync"/> or <see cref="CalmAsync"/>, after a warm-up of a few seconds.
/// </summary>
public sealed class ChaosWorld
{
    private readonly ChaosRun _run;

    internal ChaosWorld(ChaosRun run) => _run = run;

    internal ChaosRun ChaosRun => _run;

    /// <summary>Gets the world's random seed.</summary>
    public ulong Seed => _run.Seed;

    /// <summary>Adds the cluster. A world can have only one.</summary>
    /// <param name="members">The number of voting members, 1 to 9.</param>
    /// <param name="settings">The member settings, or <see langword="null"/> for the defaults.</param>
    /// <exception cref="InvalidOperationException">The world already has a cluster, or the simulation has already started.</exception>
    public ChaosEnsemble Ensemble(int members = 3, Settings? settings = null)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(members, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(members, 9);
        return _run.NewEnsemble(members, settings ?? new());
    }

    /// <summary>Returns the machine with the specified name, creating it if necessary.</summary>
    /// <param name="name">The name, which can contain letters, digits, hyphens, dots and underscores.</param>
    public ChaosComputer Computer(string name) => _run.ComputerOf(name);

    /// <summary>Returns the resource with the specified name, creating it if necessary.</summary>
    /// <param name="name">The name of the resource.</param>
    /// <param name="comparesTokens">
    /// Whether the resource rejects tokens older than the newest it has seen. Many real resources cannot do this;
    /// <see cref="ChaosResource.NeverAcceptsOlder"/> shows the consequences. The first call for a given name decides.
    /// </param>
    /// <exception cref="ArgumentException">
    /// <paramref name="comparesTokens"/> is <see langword="false"/>, but the resource already exists and compares tokens.
    /// </exception>
    public ChaosResource Resource(string name, bool comparesTokens = true) =>
        ResourceOf(name, comparesTokens, () => new ChaosResource(_run, name, comparesTokens));

    /// <summary>
    /// Returns the simulated database with the specified name, creating it if necessary. Its transactions are guarded by fencing tokens.
    /// </summary>
    /// <inheritdoc cref="Resource"/>
    public ChaosDatabase Database(string name, bool comparesTokens = true) =>
        ResourceOf(name, comparesTokens, () => new ChaosDatabase(_run, name, comparesTokens));

    /// <summary>Returns the fenced web service with the specified name, creating it if necessary.</summary>
    /// <param name="name">The name of the service.</param>
    /// <param name="respond">
    /// A handler that receives each accepted request and its body as UTF-8 text. The default responds with 200.
    /// </param>
    /// <param name="comparesTokens">Whether the service rejects tokens older than the newest it has seen.</param>
    /// <exception cref="ArgumentException">
    /// The service already exists, and lacks a handler or compares tokens, contrary to the arguments.
    /// </exception>
    public ChaosWebService WebService(
        string name, Func<HttpRequestMessage, string, HttpResponseMessage>? respond = null, bool comparesTokens = true)
    {
        var service = ResourceOf(name, comparesTokens, () => new ChaosWebService(_run, name, respond, comparesTokens));
        if (respond is not null && !service.HasHandler)
            throw new ArgumentException($"{name} already exists without a handler. Pass it in the first call.", nameof(respond));
        return service;
    }

    /// <summary>
    /// Excludes a type from the scan for uses of real time, randomness and hash codes, such as DateTime.UtcNow or Guid.NewGuid. Use this
    /// method for code that does not run in the simulation, such as a production clock that your test replaces. If the excluded code does
    /// run, comparing two runs of a seed can still reveal its use of real time or randomness, but not its use of hash codes.
    /// </summary>
    /// <param name="type">The type to exclude, along with its nested types and lambdas.</param>
    /// <exception cref="InvalidOperationException">The simulation has already started.</exception>
    public void Trust(Type type)
    {
        ArgumentNullException.ThrowIfNull(type);
        _run.Trust(type);
    }

    /// <summary>
    /// Advances virtual time while injecting faults. All faults are cleared at the end of the period. The call must be awaited.
    /// </summary>
    /// <param name="faults">The fault classes to enable. The seed determines which faults occur, when, how often and for how long.</param>
    /// <param name="duration">The length of the period, in virtual time.</param>
    public ValueTask StormAsync(Faults faults, TimeSpan duration) => new(_run.PassTime(faults, duration));

    /// <summary>Advances virtual time without injecting faults. The call must be awaited.</summary>
    /// <param name="duration">The length of the period, in virtual time.</param>
    public ValueTask CalmAsync(TimeSpan duration) => new(_run.PassTime(Faults.None, duration));

    /// <summary>Fails the run if a requirement does not hold.</summary>
    /// <exception cref="InvalidOperationException">The simulation has not started, so there is nothing to check yet.</exception>
    public void Require(params IReadOnlyList<Requirement> requirements)
    {
        ArgumentNullException.ThrowIfNull(requirements);
        _run.RequireStarted();
        _run.Require(requirements);
    }

    /// <summary>
    /// Adds invariants, which are requirements checked after each action on a resource, once per second, and after each storm or calm
    /// period. The run and its report stop at the action that violates one.
    /// </summary>
    public void RequireAlways(params IReadOnlyList<Requirement> invariants)
    {
        ArgumentNullException.ThrowIfNull(invariants);
        _run.Invariants.AddRange(invariants);
        // After the last period, no later check would follow.
        _run.CheckInvariants(after: null);
    }

    private T ResourceOf<T>(string name, bool comparesTokens, Func<T> create)
        where T : ChaosResource
    {
        var resource = _run.ResourceOf(name, create);
        // Ignoring the argument would make NeverAcceptsOlder hold whatever the programs do.
        if (!comparesTokens && resource.Fenced.ComparesTokens)
            throw new ArgumentException(
                $"{name} already exists and compares tokens. Pass comparesTokens: false in the first call.", nameof(comparesTokens));
        return resource;
    }
}
