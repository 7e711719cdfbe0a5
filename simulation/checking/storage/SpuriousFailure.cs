namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks that a server stops with an error only if its disk is at fault: a write failed, written data was corrupted, or a read failed
/// during startup or while the server had no state in memory. Any other failure is a violation, even if the server restarts successfully.
/// </summary>
internal sealed class SpuriousFailure(World world) : Checker
{
    /// <inheritdoc/>
    public override void Failed(ServerId member, string reason)
    {
        var computer = world.Members[world.NodeOf(member)];
        var needsReads = computer.IsReading || computer.Server is { HasReleasedState: true };
        if (!computer.Disk.HasFailed && !(needsReads && computer.Disk.HasFailedRead))
            Report($"Member {member} stopped although its disk had no errors: {reason}");
    }
}
