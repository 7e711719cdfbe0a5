namespace Quorate.Simulation;

// This part of the simulated host checks the internal invariants of the server, the client scheduler and the connection gate.
internal sealed partial class MemberComputer
{
    public void CheckInvariants()
    {
        Server!.CheckInvariants();
        _scheduler!.CheckInvariants(_connections.Values);
        Gate!.Rules.CheckInvariants();
    }

    public void CheckBaseline(IEnumerable<DiskFile> excused)
    {
        Server!.CheckBaseline([.. Disk.Files.Select(static file => file.Name).Where(Disk.Has).Except(excused)]);
        Invariant.Holds(_connections.Count == 0 && _scheduler is { QueuedBytes: 0, HasWork: false });
        Gate!.Rules.CheckBaseline();
    }
}
