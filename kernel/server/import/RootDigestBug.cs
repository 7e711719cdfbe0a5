using Quorate.Kernel.Trees;

namespace Quorate.Kernel.Importing;

/// <summary>The digests that ZooKeeper miscalculates when a write to the root is pipelined with a change of its children.</summary>
/// <remarks>
/// ZooKeeper tracks a pending change of the root under "/" for the former, and under "" for the latter, so each misses the other. The tree
/// is correct. Later digests inherit the error until no write is pending, which may be after the log ends.
/// </remarks>
internal sealed class RootDigestBug(Tree tree, Zxid start)
{
    /// <summary>How many transactions can be pending: the default of ZooKeeper's globalOutstandingLimit.</summary>
    private const int PendingMax = 1000;

    private Znode _root = tree.ZnodeOf(Tree.Root);
    private Zxid _previous = start;
    private Zxid? _written;   // the last transaction that set the root's data or ACL
    private bool _mayChangeError;
    private bool _followsPrevious;
    private ulong _error;

    /// <summary>Whether this bug accounts for every mismatch since the last digest that matched.</summary>
    public bool ExplainsMismatch { get; private set; }

    /// <summary>Notes how a transaction has changed the root.</summary>
    public void Applied(Zxid zxid)
    {
        var root = tree.ZnodeOf(Tree.Root);
        var isWritten = root.Version != _root.Version || root.Aversion != _root.Aversion;
        if (isWritten)
            _written = zxid;
        var isWritePending = zxid.Value - _written?.Value <= PendingMax;
        _mayChangeError = isWritePending && (isWritten || root.Pzxid != _root.Pzxid);
        _followsPrevious = zxid.Value == _previous.Value + 1;
        _previous = zxid;
        _root = root;
    }

    /// <summary>Notes by how much the last transaction's logged digest exceeds the tree's; 0 if they match.</summary>
    public void Compared(ulong error)
    {
        var isExpected = _followsPrevious && (error == _error || _mayChangeError);
        ExplainsMismatch = error == 0 || (ExplainsMismatch && isExpected);
        _error = error;
    }
}
