using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>
/// Detects when applying committed entries is blocked by a snapshot whose disk writes hang
/// (docs/design/consensus.md#leaders-that-cannot-apply).
/// </summary>
internal sealed class ApplyStall(ServerContext context)
{
    private readonly Raft _raft = context.Raft;
    private LogIndex _applied;

    /// <summary>When committed entries began waiting for a stalled snapshot; never if none is waiting.</summary>
    public Instant Since { get; private set; } = Instant.Never;

    /// <summary>Records a completed snapshot disk request. A snapshot that makes progress does not count as a stall.</summary>
    public void SnapshotAdvanced() => Since = Instant.Never;

    /// <summary>Updates the stall timer after an apply pass, and notifies consensus of a long stall.</summary>
    public void Update()
    {
        if (_raft.Applied != _applied)
        {
            _applied = _raft.Applied;
            Since = Instant.Never;
            _raft.CannotApply = false;
        }
        var waitsForSnapshot = _raft.Applied < _raft.Committed && context.Machine.Tree.IsSnapshotBehind;
        Since = waitsForSnapshot ? Instant.Earlier(Since, context.Now.Instant) : Instant.Never;
        if (_raft.CannotApply || context.Now.Instant < Since + _raft.StallTimeout)
            return;
        _raft.CannotApply = true;
        context.Trace.Log(LogSeverity.Warning, 0,
            "Committed writes are blocked by a snapshot that has made no progress for two election timeouts. Check the dataDir disk.");
    }
}
