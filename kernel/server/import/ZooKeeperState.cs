using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Trees;

namespace Quorate.Kernel.Importing;

/// <summary>Rebuilds ZooKeeper's tree and sessions by loading a snapshot and replaying the transactions logged after it.</summary>
internal sealed class ZooKeeperState : IZooKeeperSnapshotSink
{
    private const string Incomplete = "Logs are missing. If the server has a separate dataLogDir, specify it too. "
        + ImportError.AnotherCopy;

    private const int NamedZnodesMax = 20;

    private readonly string _snapshotName;
    private readonly PathCharset _charset;
    private readonly DigestCheck _check;
    private readonly ulong _firstDigest;
    private ZooKeeperReplay _replay;
    private Zxid _requiredZxid;     // replay must reach this zxid, because a snapshot refers to it
    private Zxid _previous;         // the zxid of the last record that was read
    private long _newestStatZxid;   // the newest zxid in a Stat of the snapshot
    private List<Zxid> _corruptSnapshots = [];

    /// <summary>Loads the given snapshot, or starts with an empty tree if it is null.</summary>
    /// <param name="snapshot">The snapshot, or null.</param>
    /// <param name="zxid">The number in the snapshot's name: the last transaction that it certainly contains.</param>
    /// <param name="ignoreDigests">Whether to ignore ZooKeeper's digests.</param>
    /// <param name="charsets">The charsets other than UTF-8 in which ZooKeeper may have hashed paths.</param>
    public ZooKeeperState(ZooKeeperSnapshot? snapshot, Zxid zxid, bool ignoreDigests, IEnumerable<Encoding>? charsets = null)
    {
        _snapshotName = snapshot?.File ?? "";
        _requiredZxid = zxid;
        _charset = new(Tree, charsets ?? []);
        LastZxid = zxid;
        _replay = new(Machine, (_, slot) => _charset.ContributionOf(slot));
        Flaw = snapshot?.ReadInto(this);
        _check = new(Tree, zxid, _charset, ignoreDigests);
        Require(snapshot?.Digest?.Zxid ?? Zxid.Zero);
        Require(snapshot?.LastProcessed ?? Zxid.Zero);
        // Of the built-in znodes, only the root and /zookeeper count toward ZooKeeper's digest.
        _firstDigest = (ulong)ZooKeeperDigest.Of(Tree, Tree.Root) + ZooKeeperDigest.Of(Tree, Tree.Find(SystemNodes.ZooKeeper));
        if (snapshot is not null)
            _check.Begin(snapshot, zxid, Digest);
    }

    /// <summary>
    /// The tree and the sessions after the last applied transaction. A fixed hash key is safe, because this state machine never serves
    /// clients.
    /// </summary>
    public Machine Machine { get; } = new(hashKey: 0x2545F4914F6CDD1D);

    /// <summary>The error that prevented loading the snapshot, or null.</summary>
    public ImportError? Flaw { get; }

    public Zxid LastZxid { get; private set; }

    /// <summary>The last transaction whose effects may be partly included in the fuzzy snapshot.</summary>
    /// <remarks>
    /// A snapshot without a digest may also reflect a later deletion that leaves no zxid behind. That is harmless: ZooKeeper had committed
    /// the deletion, so it will be applied too.
    /// </remarks>
    public Zxid FuzzyEnd => new(NewestKnownZxid.Value + 1);

    /// <summary>The highest zxid found in a snapshot's file name, trailer or znode Stats.</summary>
    public Zxid NewestKnownZxid => new(Math.Max(_requiredZxid.Value, _newestStatZxid));

    /// <summary>
    /// A warning that lists the znodes whose ACLs are missing from both the snapshot and the logs; null if there are none. Set by
    /// <see cref="Finish"/>.
    /// </summary>
    public string? LostAcls { get; private set; }

    /// <summary>ZooKeeper's digest of the tree.</summary>
    public ulong Digest => _firstDigest + _replay.Digest + _charset.Correction;

    /// <summary>The number of applied transactions, including failed ones.</summary>
    public int Applied { get; private set; }

    public bool HadMembers { get; private set; }

    private Tree Tree => Machine.Tree;

    /// <summary>An ACL that denies all access: one world:anyone entry with no permissions. An empty ACL would permit everything.</summary>
    private static ReadOnlySpan<byte> ClosedAcl => "\0\0\0\u0001\0\0\0\0\0\0\0\u0005world\0\0\0\u0006anyone"u8;

    /// <summary>
    /// Whether <paramref name="next"/> can directly follow <paramref name="last"/>: its counter is one higher in the same epoch, or is 1 in
    /// a new epoch.
    /// </summary>
    public static bool Follows(Zxid next, Zxid last) => next.Epoch == last.Epoch ? next.Counter == last.Counter + 1 : next.Counter == 1;

    /// <summary>
    /// Makes a zxid gap inside a log file an error. Such gaps are normally tolerated, because ZooKeeper skips a zxid when it rejects a
    /// malformed multi. But a gap also appears where ZooKeeper received a snapshot from its leader, and if that snapshot is corrupt, the
    /// transactions in the gap are lost.
    /// </summary>
    /// <param name="corruptSnapshots">The zxids of the newer snapshots that could not be loaded. The logs must cover each of them.</param>
    public void RequireEveryTransaction(List<Zxid> corruptSnapshots)
    {
        _corruptSnapshots = corruptSnapshots;
        corruptSnapshots.ForEach(Require);
    }

    /// <summary>Applies the next record of the log. Skips records that the snapshot certainly contains.</summary>
    public ImportError? Apply(in LogRecord record)
    {
        var zxid = record.Header.Zxid;
        if (zxid < _previous)
            return record.Error($"it follows the later transaction {_previous}",
                "Check that all files come from the same server. " + ImportError.AnotherCopy);
        _previous = zxid;
        if (zxid <= LastZxid)
            return null;
        if ((record.Number == 1 || _corruptSnapshots.Count > 0) && !Follows(zxid, LastZxid))
            return GapError(record);
        if (SkipsCorruptSnapshot(zxid))
            return record.Error($"it continues a corrupt snapshot, and the logs before it end at {LastZxid}", ImportError.AnotherCopy);
        Tree.Sweep();
        if (!_replay.TryApply(record.Transaction, out var digest))
            return UnknownTypeError(record);
        LastZxid = zxid;
        Applied++;
        _check.CompareAfter(record, digest, Digest);
        return null;
    }

    /// <summary>Ends the replay: checks that nothing is missing, and prepares the tree as a server does before it serves clients.</summary>
    public ImportError? Finish(List<string> notes, bool isForTakeover)
    {
        if (LastZxid < _requiredZxid)
            return new(_snapshotName, null, $"The logs end at transaction {LastZxid}, but other files reach {_requiredZxid}", Incomplete);
        if ((_check.Finish() ?? FindAmbiguousSession()) is { } flaw)
            return flaw;
        var orphans = new List<int>();
        var withoutAcl = new List<int>();
        for (var slot = Tree.Root; slot != Tree.None; slot = Tree.NextInSubtree(slot, Tree.Root))
        {
            if (LastChangeOf(Tree.ZnodeOf(slot)) > LastZxid.Value)
                return new(_snapshotName, null, $"Znode {Name(slot)} was changed after {LastZxid}, where the logs end", Incomplete);
            if (Tree.Acls.BytesOf(Tree.AclOf(slot)).SequenceEqual(ZooKeeperReplay.UnknownAcl))
                withoutAcl.Add(slot);
            if (Tree.ZnodeOf(slot) is { IsEphemeral: true } znode && Machine.Sessions.Find(znode.EphemeralOwner) == Sessions.None)
                orphans.Add(slot);
            // Recompute quota usage. ZooKeeper updates its quota stats znodes without a transaction, so neither the log nor a snapshot has
            // their exact content.
            if (Tree.PathOf(slot).StartsWith(SystemNodes.Quota))
                Tree.Quotas.RecountAbove(Tree.PathOf(slot));
        }
        if (withoutAcl.Count > 0)
            DenyAccess(withoutAcl);
        if (orphans is [var first, ..])
            notes.Add(string.Create(CultureInfo.InvariantCulture, $"{orphans.Count} ephemerals from unknown sessions are not imported, ")
                + $"including {Name(first)} of session {Tree.ZnodeOf(first).EphemeralOwner}.");
        // When deleting orphaned ephemerals, ZooKeeper would set each parent's pzxid to the last zxid. A takeover leaves pzxid unchanged:
        // each member's import stops at a different transaction, so their trees would otherwise diverge.
        var pzxid = isForTakeover ? Zxid.Zero : LastZxid;
        foreach (var orphan in orphans)
            _replay.Delete(Tree.PathOf(orphan), pzxid);
        return Audit();
    }

    private ImportError? FindAmbiguousSession()
    {
        for (var row = 0; row < Machine.Sessions.Rows; row++)
            if (ZooKeeperReplay.IsAmbiguous(Machine.Sessions[row].Id))
                return new(
                    "", null, $"The ephemerals of the open session {Machine.Sessions[row].Id} cannot be distinguished from TTL znodes",
                    "The ZooKeeper server with myid 255 opened it. Run ZooKeeper without that server, or give it a different id. Restart "
                        + "the clients whose session ids begin with 0xff0000, wait until these sessions have expired, and import again.");
        return null;
    }

    /// <summary>
    /// Denies all access to znodes whose ACL ZooKeeper has lost (ZOOKEEPER-3306). ZooKeeper fails every request for them, even a delete, so
    /// the operator cannot repair them before the import.
    /// </summary>
    private void DenyAccess(List<int> slots)
    {
        foreach (var slot in slots)
            Tree.SetStat(slot, Tree.ZnodeOf(slot) with { Acl = Tree.Acls.InternBytes(ClosedAcl) }, replacesAcl: true);
        var names = slots.GetRange(0, Math.Min(slots.Count, NamedZnodesMax)).ConvertAll(Name);
        if (slots.Count > names.Count)
            names.Add(string.Create(CultureInfo.InvariantCulture, $"and {slots.Count - names.Count} more"));
        LostAcls = $"The ACLs of these znodes are missing from all files: {string.Join(", ", names)}. They are imported with an ACL "
            + "that denies all access. After the import, delete them, or set their ACLs as the superuser "
            + "(DigestAuthenticationProvider.superDigest). Another member may still have the ACLs.";
    }

    private ImportError? Audit()
    {
        Tree.SortChildren();   // ZooKeeper's snapshots list children in hash table order
        if (StateAudit.FlawOf(Machine, LastZxid) is not { } flaw)
            return null;
        return new(_snapshotName, null, $"The files are intact, but their tree is inconsistent ({flaw})", ImportError.AnotherCopy);
    }

    /// <summary>Requires the replay to reach a transaction that other files in the directory refer to.</summary>
    private void Require(Zxid zxid) => _requiredZxid = zxid > _requiredZxid ? zxid : _requiredZxid;

    /// <summary>
    /// Whether a corrupt snapshot's zxid lies between the last applied transaction and <paramref name="next"/>. ZooKeeper received such a
    /// snapshot from its leader, so the local logs cannot replace it.
    /// </summary>
    private bool SkipsCorruptSnapshot(Zxid next)
    {
        foreach (var snapshot in _corruptSnapshots)
            if (LastZxid < snapshot && snapshot < next)
                return true;
        return false;
    }

    string? IZooKeeperSnapshotSink.Add(ImportedSession session) =>
        _replay.Open(session.Id, session.TimeoutMilliseconds) ? null : "A session has the invalid id 0";

    string? IZooKeeperSnapshotSink.Add(in SnapshotZnode node)
    {
        var path = node.Path;
        var stat = node.Stat with { Acl = Tree.Acls.InternBytes(node.Acl) };
        var slot = Tree.Find(path);
        if (path.SequenceEqual(SystemNodes.Config))
        {
            // Keep only the ACL. ZooKeeper's configuration does not apply to this cluster, and its timestamp differs between members.
            HadMembers = !node.Data.IsEmpty;
            Tree.SetStat(slot, Tree.ZnodeOf(slot) with { Acl = stat.Acl, Aversion = stat.Aversion }, replacesAcl: true);
            return null;
        }
        if (path.IsEmpty || SystemNodes.IsReserved(path))
        {
            Tree.SetData(slot, node.Data, node.DataIsNull, default, default);
            Tree.SetStat(slot, stat with { Ordinal = stat.Czxid.Value }, replacesAcl: true);
        }
        else
        {
            var isNewChild = slot == Tree.None && Paths.IsChild(path);
            var parent = isNewChild ? Tree.Find(Paths.Parent(path)) : Tree.None;
            if (parent == Tree.None)
                return $"Znode {Encoding.UTF8.GetString(path)} is a duplicate, precedes its parent, or has an invalid path";
            if (Tree.ZnodeOf(parent).IsEphemeral)
                return $"Znode {Name(parent)} is ephemeral and has children";
            _replay.Insert(stat with { Parent = parent }, path, node.Data, node.DataIsNull);
        }
        _newestStatZxid = Math.Max(_newestStatZxid, LastChangeOf(stat));
        return null;
    }

    private ImportError GapError(in LogRecord record)
    {
        var next = record.Header.Zxid;
        var first = next.Epoch == LastZxid.Epoch ? new Zxid(LastZxid.Value + 1) : new(next.Epoch, 1);
        return record.Error(
            $"the transactions {first} to {new Zxid(next.Value - 1)} before it are missing",
            "Copy the missing or truncated log from ZooKeeper's dataLogDir or from a backup, or import another member's data. "
                + "If all logs are present, start ZooKeeper on the directory and stop it again: it then writes a complete snapshot.");
    }

    private static ImportError UnknownTypeError(in LogRecord record)
    {
        var type = ((int)record.Header.Type).ToString(CultureInfo.InvariantCulture);
        return record.Error(
            $"its type {type} is unknown or its content is invalid, although its checksum matches",
            "Check whether a newer ZooKeeper or another program wrote this directory. " + ImportError.AnotherCopy);
    }

    private static long LastChangeOf(in Znode znode) => Math.Max(znode.Czxid.Value, Math.Max(znode.Mzxid.Value, znode.Pzxid.Value));

    private string Name(int slot) => Encoding.UTF8.GetString(Tree.PathOf(slot));
}
