using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Importing;

/// <summary>Verifies the imported tree against the digests in ZooKeeper's snapshot and transaction log.</summary>
/// <remarks>
/// ZooKeeper's snapshots are fuzzy, and their digest describes the tree when the snapshot was completed. Until replay reaches that zxid,
/// the tree may be in a state that never existed, so nothing is compared. The digest may also include part of the following transaction. So
/// a mismatch with the snapshot's digest is an error only if the next logged digest is missing or differs too.
/// </remarks>
internal sealed class DigestCheck(bool ignore)
{
    private SnapshotDigest? _awaited;
    private string _snapshot = "";
    private ImportError? _possibleError;

    /// <summary>Starts verification after the snapshot is loaded, and before any transaction is replayed.</summary>
    public void Begin(ZooKeeperSnapshot snapshot, Zxid zxid, ulong digest)
    {
        // Skip unusable digests. ZooKeeper writes zxid 0 and no digest if it has applied nothing since it started. A digest whose zxid is
        // older than the snapshot describes a different tree.
        if (snapshot.Digest is not { Version: TxnDigest.KnownVersion } found || found.Zxid == Zxid.Zero || found.Zxid < zxid)
            return;
        _awaited = found;
        _snapshot = snapshot.File;
        if (found.Zxid == zxid)
            CompareWithSnapshot(found, digest);
    }

    /// <summary>Compares the tree's digest with ZooKeeper's after a transaction is replayed. Returns the error, if any.</summary>
    /// <param name="record">The transaction's record.</param>
    /// <param name="digest">The digest in the log after the record, if there is one.</param>
    /// <param name="actual">The current digest of the tree.</param>
    public ImportError? CompareAfter(in LogRecord record, TxnDigest? digest, ulong actual)
    {
        if (_awaited is { } awaited && record.Header.Zxid <= awaited.Zxid)
        {
            if (record.Header.Zxid == awaited.Zxid)
                CompareWithSnapshot(awaited, actual);
            return null;
        }
        _awaited = null;
        if (ignore || digest is not { Version: TxnDigest.KnownVersion } expected)
            return null;
        if (expected.Value != actual)
            return _possibleError ?? record.Error("the tree digest does not match the one that ZooKeeper logged with it", Remedy);
        _possibleError = null;
        return null;
    }

    /// <summary>Called after replay. Returns an error if the snapshot's digest did not match, and no later digest matched either.</summary>
    public ImportError? Finish() => ignore ? null : _possibleError;

    private const string Remedy =
        "Files are missing or come from different servers: check that the snapshot and all later logs are present. "
        + ImportError.AnotherCopy;

    private void CompareWithSnapshot(SnapshotDigest awaited, ulong actual)
    {
        _awaited = null;
        if (awaited.Value != actual)
            _possibleError =
                new(_snapshot, null, $"The tree digest after transaction {awaited.Zxid} does not match the one in the snapshot", Remedy);
    }
}
