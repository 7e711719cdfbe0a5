namespace Quorate.Simulation.Checking;

/// <summary>The facts about servers and clients that decide replies, but are in no log entry.</summary>
internal sealed record ServiceRules(Settings Settings, Limits Limits)
{
    public static readonly ServiceRules Default = new(new(), new());

    /// <summary>Returns the address of a client, and the identities that the host has verified.</summary>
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

        // Each fleet process and each client created by user code has its own number. Map it back to the scenario's client.
        int IndexOf(int client) => (client - 1) % scenario.Clients.Count;
    }
}
