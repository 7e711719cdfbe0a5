using Quorate.Kernel.Trees;

namespace Quorate.Kernel.StateMachine;

/// <summary>Applies a transaction from ZooKeeper's log to the state machine, as ZooKeeper does on restart.</summary>
/// <remarks>
/// ZooKeeper's snapshots are fuzzy: they may already contain some of the transactions that are replayed on top of them. So replay must be
/// idempotent: versions are absolute, counters and zxids of a parent only increase, existing znodes are not created again, and missing ones
/// are not an error.
/// <para>Members that take over from ZooKeeper begin with different snapshots, and must reach the same state. So nothing here depends on
/// how a state was reached: a znode's ordinal is its czxid, quotas are recounted, and /zookeeper/config, which each server sets itself, is
/// left out.</para>
/// </remarks>
/// <param name="machine">The state; null to read the transaction only.</param>
/// <param name="contribution">Returns a znode's contribution to <see cref="Digest"/>; null for no digest.</param>
internal struct ZooKeeperReplay(Machine? machine, Func<Tree, int, uint>? contribution = null)
{
    private readonly Tree _tree = machine?.Tree!;

    /// <summary>
    /// The placeholder for an ACL that is missing from the snapshot's ACL table. It is an empty list, which ZooKeeper never stores.
    /// </summary>
    public static ReadOnlySpan<byte> UnknownAcl => [0, 0, 0, 0];

    /// <summary>The net change to the tree digest from this replay.</summary>
    public ulong Digest { get; private set; }

    /// <summary>
    /// Whether an ephemeral of an unknown session is left out. An import deletes such ephemerals when it ends, and each member stops its
    /// import at a different transaction.
    /// </summary>
    public bool OmitsOrphans { get; init; }

    /// <summary>Whether bytes are a transaction of a known type: its header, its record, and possibly a digest.</summary>
    public static bool CanApply(ReadOnlySpan<byte> transaction) => new ZooKeeperReplay(null).TryApply(transaction, out _);

    /// <summary>
    /// Whether a session id is also the stored owner of a TTL znode, so that the tree cannot hold its ephemerals. A ZooKeeper server with
    /// myid 255 has such ids if it began to serve within 2^24 ms of its machine's boot. Its cluster has no TTL znodes.
    /// </summary>
    public static bool IsAmbiguous(SessionId session) => EphemeralType.IsTtl(session.Value);

    /// <summary>Applies a transaction. Returns false if it cannot be read; a part of it may then be applied.</summary>
    /// <param name="transaction">The header, the record, and possibly a digest.</param>
    /// <param name="digest">ZooKeeper's digest after the transaction; null if it has none.</param>
    public bool TryApply(ReadOnlySpan<byte> transaction, out TxnDigest? digest)
    {
        var reader = new JuteReader(transaction);
        var header = TxnHeader.Read(ref reader);
        var isRead = !reader.Failed && TryApply(ref reader, header) && reader.Rest.Length is 0 or TxnDigest.Length;
        digest = isRead && !reader.Rest.IsEmpty ? TxnDigest.Read(ref reader) : null;
        return isRead;
    }

    /// <summary>
    /// Opens a session, unless it is open. Its client attaches with the password that ZooKeeper gave it. Returns false for the invalid id
    /// 0.
    /// </summary>
    public readonly bool Open(SessionId id, int timeoutMilliseconds)
    {
        if (id != SessionId.None && machine?.Sessions.Find(id) == Sessions.None)
            machine.Sessions.Open(Session.New(id, timeoutMilliseconds, ZooKeeperPassword.Of(id)));
        return id != SessionId.None;
    }

    /// <summary>Adds a znode below a parent that is not ephemeral. The znode gets the caller's reference to its ACL.</summary>
    public void Insert(in Znode znode, ReadOnlySpan<byte> path, ReadOnlySpan<byte> data, bool dataIsNull)
    {
        var slot = _tree.Insert(znode, path, data, dataIsNull);
        _tree.SetStat(slot, _tree.ZnodeOf(slot) with { Ordinal = znode.Czxid.Value });
        Digest += Contribution(slot);
    }

    /// <summary>Deletes a znode and everything below it. Returns false if no valid transaction deletes this path.</summary>
    /// <remarks>
    /// ZooKeeper deletes no znode that has children. But a snapshot can contain a later znode with the same path, and its children. Then
    /// replay deletes the parent first, and creates parent and children again.
    /// </remarks>
    public bool Delete(ReadOnlySpan<byte> path, Zxid zxid)
    {
        if (!Paths.IsChild(path) || SystemNodes.IsReserved(path))
            return false;
        if (machine is null)
            return true;
        var parent = _tree.Find(Paths.Parent(path));
        if (parent == Tree.None)
            return true;
        // The pzxid advances even if there is no such znode: the snapshot may contain the parent as it was before the deletion, and the
        // children after it.
        if (zxid > _tree.PzxidOf(parent))
            SetStat(parent, _tree.ZnodeOf(parent) with { Pzxid = zxid });
        for (var slot = _tree.Find(path); slot != Tree.None && slot != parent;)
        {
            while (_tree.ChildCountOf(slot) > 0)
                slot = _tree.FirstChild(slot);
            var above = _tree.ParentOf(slot);
            Digest -= Contribution(slot);
            _tree.Delete(slot, Zxid.Zero);
            slot = above;
        }
        _tree.Quotas.RecountAbove(path);
        return true;
    }

    private bool TryApply(scoped ref JuteReader reader, in TxnHeader header)
    {
        switch (header.Type)
        {
            case OpCode.CreateSession:
                var timeout = reader.Int();
                return !reader.Failed && Open(header.Session, timeout);
            case OpCode.CloseSession:
                var close = CloseSessionTxn.Read(ref reader);
                return !reader.Failed && CloseSession(close, header);
            case OpCode.Multi:
                var multi = MultiTxn.Read(ref reader);
                return !reader.Failed && TryApply(multi, header);
            default:
                return TryApplyPart(ref reader, header, header.Type);
        }
    }

    private bool TryApply(MultiTxn multi, in TxnHeader header)
    {
        // A failed multi is logged with errors among its parts, after parts that were undone.
        if (multi.HasError)
            return true;
        foreach (var part in multi)
        {
            var reader = new JuteReader(part.Record);
            if (!TryApplyPart(ref reader, header, part.Type) || !reader.Rest.IsEmpty)
                return false;
        }
        return true;
    }

    /// <summary>Applies a transaction that can also be part of a multi. Returns false if it cannot be read.</summary>
    private bool TryApplyPart(scoped ref JuteReader reader, in TxnHeader header, OpCode type)
    {
        switch (type)
        {
            case OpCode.Create or OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl:
                var create = CreateTxn.Read(ref reader, type, header.Session);
                return !reader.Failed && Paths.IsChild(create.Path) && (machine is null || Create(create, header));
            case OpCode.Delete or OpCode.DeleteContainer:
                var path = reader.NonNull();
                return !reader.Failed && Delete(path, header.Zxid);
            case OpCode.SetData or OpCode.Reconfig:
                var setData = SetDataTxn.Read(ref reader);
                return !reader.Failed && (machine is null || SetData(setData, header));
            case OpCode.SetAcl:
                var setAcl = SetAclTxn.Read(ref reader);
                return !reader.Failed && (machine is null || SetAcl(setAcl));
            case OpCode.Check:
                reader.NonNull();
                reader.Int();
                return !reader.Failed;
            case OpCode.Error:
                reader.Int();
                return !reader.Failed;
            default:
                return false;
        }
    }

    private bool Create(CreateTxn txn, in TxnHeader header)
    {
        var parent = _tree.Find(Paths.Parent(txn.Path));
        // An ephemeral parent is a later znode with the same path.
        if (parent == Tree.None || _tree.ZnodeOf(parent).IsEphemeral)
            return true;
        var slot = _tree.Find(txn.Path);
        if (slot == Tree.None)
        {
            var znode = new Znode { Parent = parent, Acl = Intern(txn.Acl), Owner = txn.Owner, Ctime = header.Time, Mtime = header.Time };
            Insert(znode with { Czxid = header.Zxid, Mzxid = header.Zxid, Pzxid = header.Zxid }, txn.Path, txn.Data, txn.DataIsNull);
            if (OmitsOrphans && znode.IsEphemeral && machine!.Sessions.Find(znode.EphemeralOwner) == Sessions.None)
                Delete(txn.Path, Zxid.Zero);
        }
        else if (_tree.Acls.BytesOf(_tree.AclOf(slot)).SequenceEqual(UnknownAcl))
            SetAcl(slot, txn.Acl, _tree.AversionOf(slot));

        // If the znode was deleted before the snapshot reached its parent, the parent is newer than this transaction.
        var cversion = txn.ParentCversion == -1 ? _tree.ChildrenCreatedOf(parent) + 1 : txn.ParentCversion;
        if (cversion > _tree.ChildrenCreatedOf(parent))
            SetStat(parent, _tree.ZnodeOf(parent) with { Cversion = cversion, Pzxid = header.Zxid });
        _tree.Quotas.RecountAbove(txn.Path);
        return true;
    }

    private bool SetData(SetDataTxn txn, in TxnHeader header)
    {
        var slot = _tree.Find(txn.Path);
        if (slot == Tree.None || txn.Path.SequenceEqual(SystemNodes.Config))
            return true;
        Digest -= Contribution(slot);
        _tree.SetData(slot, txn.Data, txn.DataIsNull, header.Zxid, header.Time);
        _tree.SetStat(slot, _tree.ZnodeOf(slot) with { Version = txn.Version });
        Digest += Contribution(slot);
        _tree.Quotas.RecountAbove(txn.Path);
        return true;
    }

    private bool SetAcl(SetAclTxn txn)
    {
        var slot = _tree.Find(txn.Path);
        if (slot != Tree.None)
            SetAcl(slot, txn.Acl, txn.Aversion);
        return true;
    }

    private void SetAcl(int slot, AclList acl, int aversion) =>
        SetStat(slot, _tree.ZnodeOf(slot) with { Acl = Intern(acl), Aversion = aversion }, replacesAcl: true);

    private bool CloseSession(CloseSessionTxn txn, in TxnHeader header)
    {
        foreach (var path in txn.Paths)
            if (!Delete(path, header.Zxid))
                return false;
        if (machine is null)
            return true;
        // Older logs do not list the ephemerals, and no ephemeral may outlive its session even if the list is incomplete.
        for (var slot = _tree.FirstEphemeral(header.Session); slot != Tree.None; slot = _tree.FirstEphemeral(header.Session))
            Delete(_tree.PathOf(slot), header.Zxid);
        var row = machine.Sessions.Find(header.Session);
        if (row != Sessions.None)
            machine.Sessions.Close(row);
        if (IsAmbiguous(header.Session))
            DeleteAmbiguousEphemerals(header);
        return true;
    }

    private void DeleteAmbiguousEphemerals(in TxnHeader close)
    {
        var candidates = _tree.ContainersAndTtls;
        for (var slot = candidates.Next(Tree.None); slot != Tree.None; slot = candidates.Next(slot))
            if (_tree.ZnodeOf(slot).Owner == close.Session.Value)
                Delete(_tree.PathOf(slot), close.Zxid);
    }

    private void SetStat(int slot, in Znode znode, bool replacesAcl = false)
    {
        Digest -= Contribution(slot);
        _tree.SetStat(slot, znode, replacesAcl);
        Digest += Contribution(slot);
    }

    private readonly uint Contribution(int slot) => contribution?.Invoke(_tree, slot) ?? 0;

    private readonly int Intern(AclList acl) => acl.IsNull ? AclTable.OpenToAll : _tree.Acls.Intern(acl);
}
