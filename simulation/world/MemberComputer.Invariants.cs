namespace Quorate.Simulation;

// The self-checks of the kernel parts that this host runs.
internal sealed partial class MemberComputer
{
    public void CheckInvariants()
    {
        Server!.CheckInvariants();
        _scheduler!.CheckInvariants(_connections.Values);
        Gate!.Rules.CheckInvariants();
    }

    public void CheckBaseline()
    {
        Server!.CheckBaseline([.. Disk.Files.Select(static file => file.Name).Where(Disk.Has)]);
        Invariant.Holds(_connections.Count == 0 && _scheduler is { QueuedBytes: 0, HasWork: false });
        Gate!.Rules.CheckBaseline();
    }
}
