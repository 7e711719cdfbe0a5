using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Members;

internal sealed partial class Checkpointer
{
    public void CheckInvariants()
    {
        _writer.CheckInvariants();
        Invariant.Holds(_bytes >= _entries * JournalRecord.HeaderBytes && (_entries > 0 || _bytes == 0));
        if (context.Machine.Tree.IsInSnapshot)
        {
            Invariant.Holds(_writer.Progress == SnapshotProgress.Writing);
            Invariant.Holds(_writer.IsFull || Deadline != Instant.Never);
        }

        var isWriting = _writer.Progress is SnapshotProgress.Writing or SnapshotProgress.Flushing;
        if (isWriting)
        {
            Invariant.Holds(!context.HardState.IsWritten(HardStateChange.ReceivedSnapshot));
            Invariant.Holds(_writer.Pointer.Position.Index <= _raft.Applied);
        }
        if (_writer.Progress == SnapshotProgress.Flushing)
            Invariant.Holds(_writer.Pointer.Position.Index <= context.Journal.FlushedIndex);
        if (backup.Stage == BackupStage.Writing)
            Invariant.Holds(isWriting);
    }
}
