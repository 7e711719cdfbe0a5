using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Members;

internal sealed partial class SnapshotInstaller
{
    public void CheckInvariants()
    {
        Invariant.Holds((_receiver is null) == (_loading is null));
        Invariant.Holds(_loader is null || lifecycle.HasReleasedState);
        _receiver?.CheckInvariants();
        foreach (var receiver in _discarded)
            Invariant.Holds(receiver is { Progress: SnapshotProgress.Abandoned, Idle: false });
        if (_receiver is { Progress: SnapshotProgress.Finished })
            Invariant.Holds(IsInstalling && context.HardState.State.Snapshot == _receiver.Pointer);
        if (_receiver is { Progress: SnapshotProgress.Writing })
            Invariant.Holds(_receiver.Pointer.Position.Index > _raft.Committed);
    }

    public void CheckBaseline() => Invariant.Holds(_receiver is null && _discarded.Count == 0 && !IsInstalling);
}
