using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Importing;

/// <summary>The comparison of the imported tree with the digests in ZooKeeper's snapshot and log.</summary>
/// <remarks>
/// The snapshot's digest is that of the time when the snapshot was completed. Until replay has reached that time, the tree may be in a
/// state that never existed, so nothing is compared. The next transaction may have been partly in the tree when the digest was computed. So
/// a snapshot digest that differs is not an error yet; the digest of the next transaction decides.
/// </remarks>
internal sealed class DigestCheck(bool ignore)
{
    private SnapshotDigest? _awaited;
    private string _snapshot = "";
    private ImportError? _possibleError;

    /// <summary>Begins with the tree of a snapshot, before any transaction.</summary>
    public void Begin(ZooKeeperSnapshot snapshot, Zxid zxid, ulong digest)
    {
        // A server that has applied nothing since its start writes zxid 0 and no digest. A digest older than the snapshot is that of
        // another tree.
        if (snapshot.Digest is not { Version: TxnDigest.KnownVersion } found || found.Zxid == Zxid.Zero || found.Zxid < zxid)
            return;
        _awaited = found;
        _snapshot = snapshot.File;
        if (found.Zxid == zxid)
            CompareWithSnapshot(found, digest);
    }

    /// <summary>Compares the digests after a transaction.</summary>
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

    /// <summary>Ends the replay. Returns the error if a snapshot digest differed and no later digest was right.</summary>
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
