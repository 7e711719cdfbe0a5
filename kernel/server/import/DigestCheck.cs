using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Trees;

namespace Quorate.Kernel.Importing;

/// <summary>Verifies the imported tree against the digests in ZooKeeper's snapshot and transaction log.</summary>
/// <remarks>
/// ZooKeeper's snapshots are fuzzy, and their digest describes the tree when the snapshot was completed. Until replay reaches that zxid,
/// the tree may be in a state that never existed, so nothing is compared. The digest may also include part of the following transaction,
/// and <see cref="RootDigestBug"/> makes some logged digests wrong. So a mismatch is an error only if no later digest matches.
/// </remarks>
internal sealed class DigestCheck(Tree tree, Zxid start, PathCharset charset, bool ignore)
{
    private const string Remedy =
        "Files are missing or come from different servers: check that the snapshot and all later logs are present. "
        + ImportError.AnotherCopy;

    /// <summary>A search for the charset visits the whole tree, so a series of mismatches repeats it at growing intervals.</summary>
    private const int SearchBackoff = 16;

    private readonly RootDigestBug _rootBug = new(tree, start);
    private SnapshotDigest? _awaited;
    private string _snapshot = "";
    private ImportError? _possibleError;
    private long _mismatches;   // consecutive ones in the log
    private long _nextSearch = 1;
    private ulong _difference;   // between the last transaction's digest and the tree's; 0 if it has none

    /// <summary>Starts verification after the snapshot is loaded, and before any transaction is replayed.</summary>
    public void Begin(ZooKeeperSnapshot snapshot, Zxid zxid, ulong digest)
    {
        // Skip unusable digests. ZooKeeper writes zxid 0 and no digest if it has applied nothing since it started. A digest whose zxid is
        // older than the snapshot describes a different tree.
        if (ignore || snapshot.Digest is not { Version: TxnDigest.KnownVersion } found || found.Zxid == Zxid.Zero || found.Zxid < zxid)
            return;
        _awaited = found;
        _snapshot = snapshot.File;
        if (found.Zxid == zxid)
            CompareWithSnapshot(found, digest);
    }

    /// <summary>Compares the tree's digest with ZooKeeper's after a transaction is replayed.</summary>
    /// <param name="record">The transaction's record.</param>
    /// <param name="digest">The digest in the log after the record, if there is one.</param>
    /// <param name="actual">The current digest of the tree.</param>
    public void CompareAfter(in LogRecord record, TxnDigest? digest, ulong actual)
    {
        _rootBug.Applied(record.Header.Zxid);
        _difference = 0;
        if (_awaited is { } awaited && record.Header.Zxid <= awaited.Zxid)
        {
            if (record.Header.Zxid == awaited.Zxid)
                CompareWithSnapshot(awaited, actual);
            return;
        }
        _awaited = null;
        if (ignore || digest is not { Version: TxnDigest.KnownVersion } expected)
            return;
        if (expected.Value == actual || (IsSearchDue() && charset.TryExplain(expected.Value - actual)))
        {
            Matched();
            return;
        }
        _difference = expected.Value - actual;
        _rootBug.Compared(_difference);
        _possibleError ??= record.Error("the tree digest does not match the one that ZooKeeper logged with it", Remedy);
    }

    /// <summary>Called after replay. Returns the first mismatch that no later digest has disproved, unless it is harmless.</summary>
    public ImportError? Finish()
    {
        var isHarmless = _rootBug.ExplainsMismatch || (_difference != 0 && charset.TryExplain(_difference));
        return isHarmless ? null : _possibleError;
    }

    private bool IsSearchDue()
    {
        if (++_mismatches < _nextSearch)
            return false;
        _nextSearch *= SearchBackoff;
        return true;
    }

    private void Matched()
    {
        _rootBug.Compared(error: 0);
        _possibleError = null;
        _mismatches = 0;
        _nextSearch = 1;
    }

    private void CompareWithSnapshot(SnapshotDigest awaited, ulong actual)
    {
        _awaited = null;
        if (awaited.Value == actual || charset.TryExplain(awaited.Value - actual))
            Matched();
        else
            _possibleError =
                new(_snapshot, null, $"The tree digest after transaction {awaited.Zxid} does not match the one in the snapshot", Remedy);
    }
}
