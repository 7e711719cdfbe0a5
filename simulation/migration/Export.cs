namespace Quorate.Simulation;

/// <summary>
/// Simulates an operator who runs <c>quorate export --stop-writes</c> on a member until it succeeds, and later stops the cluster. A new
/// cluster that imports the snapshot stands in for ZooKeeper. The clients and the model keep running, so they detect any lost write.
/// </summary>
internal sealed class Export(World world) : IEventTarget
{
    private static readonly TimeSpan AskInterval = TimeSpan.FromMilliseconds(100);

    private MemberComputer? _member;
    private bool _mayStopEnsemble;
    private (TrueTime At, WallTime Wall)? _stoppedAt;   // when the export command saw that writes had stopped
    private (FolderExport Export, Zxid Deletions)? _result;

    /// <summary>Whether an export has begun and the operator has not stopped the old cluster yet.</summary>
    public bool IsUnderWay => _member is not null;

    /// <summary>Starts the export command on the given member, unless an export or another cutover is already in progress.</summary>
    public void Begin(MemberComputer member)
    {
        if (IsUnderWay || world.Cutovers.IsWaiting)
            return;
        (_member, _mayStopEnsemble, _stoppedAt, _result) = (member, false, null, null);
        world.Events.Add(world.Now, this, 0);
    }

    /// <summary>Allows the operator to stop the cluster as soon as the export command has succeeded.</summary>
    public void End() => _mayStopEnsemble = true;

    /// <summary>Converts the given backup into the export, if writes have stopped and no export has been made yet.</summary>
    public void Take(BackupReader backup)
    {
        if (_stoppedAt is { } stopped && _result is null)
            _result = (new(backup, stopped.Wall), backup.Machine.Zxid);
    }

    /// <inheritdoc/>
    public void HandleEvent(int what, ulong subject, PooledBytes bytes)
    {
        var member = _member!;
        if (_result is var (export, deletions) && _mayStopEnsemble)
        {
            _member = null;
            world.Cutovers.Import(member, export, deletions, _stoppedAt!.Value.At + export.Cutover!.Wait);
            return;
        }
        if (member.Server is { WritesAreStopped: true })
            _stoppedAt ??= (world.Now, member.Clock.Read(world.Now).Wall);
        if (_result is null)
            member.Ask(_stoppedAt is null ? OperatorRequest.StopWrites : OperatorRequest.Backup);
        world.Events.Add(world.Now + AskInterval, this, 0);
    }
}
