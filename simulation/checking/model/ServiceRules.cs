namespace Quorate.Simulation.Checking;

/// <summary>The server settings and client properties that the model needs to predict replies, but cannot learn from the log.</summary>
internal sealed record ServiceRules(Settings Settings, Limits Limits)
{
    public static readonly ServiceRules Default = new(new(), new());

    /// <summary>
    /// Returns the given client's IP address and the identities that the host verified when it connected, such as a TLS certificate.
    /// </summary>
    public Func<int, (string Address, ProvenIdentity[] Verified)> OriginOf { get; init; } = static _ => ("127.0.0.1", []);

    /// <summary>Returns whether a client sets its watches again on each new connection.</summary>
    public Func<int, bool> RestoresWatches { get; init; } = static _ => true;

    /// <summary>Returns whether a client restores its watches with the older form of setWatches, as the Java client does.</summary>
    public Func<int, bool> UsesOlderSetWatches { get; init; } = static _ => false;

    public static ServiceRules Of(Scenario scenario)
    {
        return new(scenario.SettingsOf(new(1)), scenario.Limits)
        {
            OriginOf = client => scenario.OriginOf(scenario.Servers + IndexOf(client)),
            RestoresWatches = client => scenario.Clients[IndexOf(client)].Workload
                is not (RawClient.Name or RawClient.HastyName or ScriptedClient.Name),
            UsesOlderSetWatches = client => FleetClient.Runs(scenario.Clients[IndexOf(client)]),
        };

        // Each fleet process and each client created by user code has its own client number. Map that number back to an index into
        // scenario.Clients.
        int IndexOf(int client) => (client - 1) % scenario.Clients.Count;
    }
}
