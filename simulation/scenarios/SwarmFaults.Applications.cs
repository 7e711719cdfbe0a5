namespace Quorate.Simulation;

// Generates faults for simulated applications, including faults on the connections between them.
internal sealed partial class SwarmFaults
{
    /// <summary>Generates the usual faults, plus application restarts and faults on client-to-client connections.</summary>
    public IReadOnlyList<Fault> DrawForApplications()
    {
        DrawKind(Faults.Partitions, "application reset", (at, ref chance) => Add(At(at, FaultKind.Reset, AnyClient(ref chance))));
        DrawKind(Faults.Partitions, "application isolation", (at, ref chance) => Add(OnClient(FaultKind.Cut, at, ref chance) with
        {
            Receivers = [FaultTarget.Others, FaultTarget.Clients],
            BothWays = true,
        }));
        DrawKind(Faults.Shutdowns, "application shutdown", (at, ref chance) => Add(At(at, FaultKind.Restart, AnyClient(ref chance))));
        if (scenario.Clients.Count > 1)
        {
            DrawKind(Faults.Partitions, "application cut", (at, ref chance) => Add(BetweenClients(FaultKind.Cut, at, ref chance)));
            DrawKind(Faults.Delays, "application clog", (at, ref chance) => Add(BetweenClients(FaultKind.Clog, at, ref chance)));
        }
        return Draw();
    }

    /// <summary>Returns a fault on the links from a random client to either one other client or all other clients.</summary>
    private Fault BetweenClients(FaultKind kind, TimeSpan at, ref RandomStream chance)
    {
        var fault = OnClient(kind, at, ref chance);
        FaultTarget[] others = [.. scenario.Clients.Select(static client => FaultTarget.Client(client.Number)).Except(fault.Targets)];
        return fault with
        {
            Receivers = chance.Below(2) == 0 ? others : [Swarm.Pick(ref chance, others)],
            BothWays = chance.Below(2) == 0,
        };
    }
}
