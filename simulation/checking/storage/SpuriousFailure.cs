namespace Quorate.Simulation.Checking;

/// <summary>
/// The checker of spurious failures. A server stops because of an error only if its disk caused it: one of its own writes failed,
/// written data was changed, or a read failed during its start or while it had no state. A successful restart is no excuse.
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
