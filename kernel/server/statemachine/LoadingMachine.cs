using Quorate.Kernel.Storage;

namespace Quorate.Kernel.StateMachine;

/// <summary>A state that is being loaded from a snapshot, separate from the current one.</summary>
internal sealed class LoadingMachine(ulong hashKey) : ISnapshotContent
{
    private Machine? _machine = new(hashKey);

    /// <summary>The loaded state. It is valid only after the trailer has been checked.</summary>
    public Machine Machine => _machine ?? throw new BrokenInvariantException("a discarded state is used");

    public bool IsDiscarded => _machine is null;

    /// <summary>Releases what was loaded. The rest of the content is skipped, and not checked.</summary>
    public void Discard() => _machine = null;

    void ISnapshotContent.SnapshotHeader(ReadOnlySpan<byte> header) { }

    void ISnapshotContent.SnapshotRecord(ReadOnlySpan<byte> record) => _machine?.Load(record);

    bool ISnapshotContent.SnapshotTrailer(ReadOnlySpan<byte> trailer)
    {
        if (_machine is null)
            return true;
        _machine.FinishLoad();
        return _machine.Digest == SnapshotFraming.ReadTrailer(trailer);
    }
}
