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
/// <param name="machine">The state machine to update; null to only check that a transaction can be parsed.</param>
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
    /// Whether to discard a newly created ephemeral whose session is unknown. The initial import deletes such orphans when it finishes, and
    /// each member finishes at a different transaction. Later transactions must discard them too, or the members' states would diverge.
    /// </summary>
    public bool OmitsOrphans { get; init; }

    /// <summary>
    /// Whether the given bytes parse as a ZooKeeper transaction of a known type: a header, a record, and an optional digest.
    /// </summary>
    public static bool CanApply(ReadOnlySpan<byte> transaction) => new ZooKeeperReplay(null).TryApply(transaction, out _);

    /// <summary>
    /// Whether the given session id looks like the ephemeralOwner value of a TTL znode, so that the tree would mistake the session's
    /// ephemerals for TTL znodes. A ZooKeeper server with myid 255 issues such ids if it began serving within 2^24 ms of its machine's
    /// boot. A cluster with such a server has no real TTL znodes.
    /// </summary>
    public static bool IsAmbiguous(SessionId session) => EphemeralType.IsTtl(session.Value);

    /// <summary>Applies a transaction. Returns false if it is malformed, in which case it may have been partially applied.</summary>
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
    /// Opens the given session unless it already exists. The session keeps the password that ZooKeeper assigned, so that its client can
    /// reconnect. Returns false for the invalid id 0.
    /// </summary>
    public readonly bool Open(SessionId id, int timeoutMilliseconds)
    {
        if (id != SessionId.None && machine?.Sessions.Find(id) == Sessions.None)
            machine.Sessions.Open(Session.New(id, timeoutMilliseconds, ZooKeeperPassword.Of(id)));
        return id != SessionId.None;
    }

    /// <summary>
    /// Inserts a znode, whose parent must not be ephemeral. The znode takes ownership of the caller's reference to the reference-counted
    /// ACL.
    /// </summary>
    public void Insert(in Znode znode, ReadOnlySpan<byte> path, ReadOnlySpan<byte> data, bool dataIsNull)
    {
        var slot = _tree.Insert(znode, path, data, dataIsNull);
        _tree.SetStat(slot, _tree.ZnodeOf(slot) with { Ordinal = znode.Czxid.Value });
        Digest += Contribution(slot);
    }

    /// <summary>
    /// Deletes a znode and its descendants. Returns false if the path is invalid or reserved, and so can never be deleted.
    /// </summary>
    /// <remarks>
    /// ZooKeeper never deletes a znode that has children. But a fuzzy snapshot can contain a znode that was recreated at this path after
    /// the deletion, with children. Deleting them is safe, because later transactions create them again.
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
        // Advance the parent's pzxid even if the znode is already gone. A fuzzy snapshot may have captured the parent's Stat before the
        // deletion, but its children after the deletion.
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
        // ZooKeeper logs a failed multi too, including the operations that it rolled back. None of them must be applied.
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

    /// <summary>Applies a single operation, either a whole transaction or one part of a multi. Returns false if it is malformed.</summary>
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
        // Skip the create if the fuzzy snapshot already reflects the parent's later deletion. Ephemerals have no children, so an ephemeral
        // parent must have been recreated at that path afterward.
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

        // A fuzzy snapshot may hold a parent that is newer than this transaction, even if the child was missing because it was deleted
        // later. So never move the parent's cversion backward.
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
        // Also delete any of the session's ephemerals that the transaction did not list. Logs from older ZooKeeper versions list none, and
        // an ephemeral must never outlive its session.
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
