using Quorate.Kernel.Trees;

namespace Quorate.Kernel.StateMachine;

/// <summary>
/// The part of the state machine that applies client writes (create, delete, setData, setACL and check), alone or inside a multi.
/// </summary>
/// <remarks>
/// Requests are validated in the same order as in ZooKeeper, because the order determines which error code a client sees
/// (docs/semantics.md#order-of-checks).
/// </remarks>
internal sealed partial class Machine
{
    /// <summary>
    /// The maximum number of bytes that ACL entries with the "auth" scheme may add to one multi. Each such entry expands to all of the
    /// client's identities, so without a limit a request could grow a thousandfold.
    /// </summary>
    internal const int ExpansionBytesMax = 4 << 20;

    private readonly Arena _acl = new(256);      // the ACL of the current operation, converted to its stored form
    private readonly Arena _path = new(256);     // the path of a sequential create, including its numeric suffix
    private long _expansion;                     // bytes added to the current write's ACLs by expanding "auth" entries

    /// <summary>The client, zxid, time and settings of a write.</summary>
    private readonly ref struct RequestContext
    {
        public required SessionId Session { get; init; }
        public required ReadOnlySpan<byte> Identities { get; init; }
        public required ReplicatedSettings ReplicatedSettings { get; init; }
        public required Zxid Zxid { get; init; }
        public required WallTime Time { get; init; }
        public bool InMulti { get; init; }
        public bool Has(ReplicatedSettings rule) => (ReplicatedSettings & rule) != 0;
    }

    private Outcome Write(WallTime time, in Command command, Changes changes, JuteWriter reply)
    {
        var refusal = AdvanceSequence(command, out _);
        if (refusal is not null)
            return refusal.Value;
        var start = reply.Position;
        _expansion = 0;
        var requester = new RequestContext
        {
            Session = command.Session,
            Identities = command.Identities,
            ReplicatedSettings = command.ReplicatedSettings,
            Zxid = TakeZxid(),
            Time = time,
            InMulti = command.Op == OpCode.Multi,
        };
        var error = command.Op switch
        {
            OpCode.Multi => Multi(requester, command.Body, changes, reply),
            OpCode.Reconfig => Reconfigure(requester, command.ReconfigDecision, changes, reply),
            _ => Single(requester, command.Op, command.Body, changes, reply),
        };
        if (error != ErrorCode.Ok)
            reply.Arena.CutTo(start);
        return new(ApplyStatus.Applied, error, requester.Zxid, command.Session, 0, new(start, reply.Position - start));
    }

    private ErrorCode Single(in RequestContext requester, OpCode op, ReadOnlySpan<byte> record, Changes changes, JuteWriter reply)
    {
        var reader = new JuteReader(record);
        Tree.Begin();
        var error = Perform(requester, op, ref reader, changes, reply);
        if (error == ErrorCode.Ok)
            Tree.Commit();
        else
            Tree.Rollback();
        return error;
    }

    /// <summary>Performs one write operation. Inside a multi, it sees the changes made by the preceding operations.</summary>
    private ErrorCode Perform(
        in RequestContext requester, OpCode op, scoped ref JuteReader reader, Changes changes, JuteWriter reply) => op switch
        {
            OpCode.Create or OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl =>
                Create(requester, op, ref reader, changes, reply),
            OpCode.Delete => Delete(requester, ref reader, changes),
            OpCode.SetData => SetData(requester, ref reader, changes, reply),
            OpCode.SetAcl => SetAcl(requester, ref reader, reply),
            OpCode.Check => Check(requester, ref reader),
            OpCode.DeleteContainer => DeleteContainer(requester, ref reader, changes),
            _ => throw new BrokenInvariantException($"a write of type {op} reached the log"),
        };

    private ErrorCode Create(in RequestContext requester, OpCode op, scoped ref JuteReader reader, Changes changes, JuteWriter reply)
    {
        var request = CreateRequest.Read(ref reader, op);
        if (reader.Failed || request.PathIsNull)
            return ErrorCode.MarshallingError;
        if (requester.InMulti)
            op = CreateMode.InMulti(op, request.Flags);
        var modeError = CreateMode.Validate(op, request.Flags, request.Ttl, requester.Has(ReplicatedSettings.ExtendedTypes));
        if (modeError != ErrorCode.Ok)
            return modeError;
        var mode = CreateMode.Of(op, request.Flags);
        if (!Paths.MayBeCreated(request.Path))
            return ErrorCode.BadArguments;
        if (!TryConvertAcl(requester, request.Acl))
            return ErrorCode.InvalidAcl;

        var parent = Tree.Find(Paths.Parent(request.Path));
        if (parent == Tree.None)
            return ErrorCode.NoNode;
        if (!IsAllowed(requester, parent, Permissions.Create))
            return ErrorCode.NoAuth;
        var path = mode.Sequential ? AppendSequenceNumber(request.Path, Tree.ChildrenCreatedOf(parent)) : request.Path;
        if (!Paths.IsValid(path))
            return ErrorCode.BadArguments;
        if (Tree.Find(path) != Tree.None)
            return ErrorCode.NodeExists;
        if (EphemeralType.Session(Tree.OwnerOf(parent)) != SessionId.None)
            return ErrorCode.NoChildrenForEphemerals;
        var owner = mode.Owner(requester.Session, request.Ttl);
        if (!CheckLimits(requester, path, request.Data.Length, owner))
            return ErrorCode.QuotaExceeded;

        var acl = Tree.Acls.Intern(ReadList(_acl.Written));
        var parentAcl = Tree.AclOf(parent);
        var slot = Tree.Create(parent, path, request.Data, request.DataIsNull, acl, owner, requester.Zxid, requester.Time.Milliseconds);
        changes.Add(ChangeKind.Created, Tree.StoredPathOf(slot), acl, parentAcl);
        ReplyCreated(requester, op, slot, reply);
        return ErrorCode.Ok;
    }

    /// <summary>Writes the reply to a create: the new path, followed by the Stat for create2, createContainer and createTTL.</summary>
    private void ReplyCreated(in RequestContext requester, OpCode op, int slot, JuteWriter reply)
    {
        var withStat = op != OpCode.Create;
        if (requester.InMulti)
            MultiHeader.Write(reply, withStat ? OpCode.Create2 : OpCode.Create, ErrorCode.Ok);
        reply.Buffer(Tree.PathOf(slot));
        if (withStat)
            Tree.StatOf(slot).Write(reply);
    }

    /// <summary>
    /// Returns whether the limits and quotas allow the given znode to be created. If a limit would be exceeded, it is recorded in
    /// <see cref="Exceeded"/>.
    /// </summary>
    private bool CheckLimits(in RequestContext requester, ReadOnlySpan<byte> path, int dataLength, long owner)
    {
        // Each path level takes at least two bytes, so a short path cannot be too deep and its slashes need not be counted.
        var mayBeTooDeep = path.Length > 2 * _limits.PathDepth;
        if (mayBeTooDeep && RecordIfExceeded(path.Count((byte)'/'), _limits.PathDepth, "quorate.maxPathLevels"))
            return false;
        var bytes = path.Length + dataLength;
        var aclBytes = NewAclBytes();
        if (!CheckRoom(znodes: 1, bytes, aclBytes, ReserveAccessOf(owner, bytes + aclBytes, newZnodes: 1)))
            return false;
        if (EphemeralType.Session(owner) != SessionId.None)
        {
            var ephemerals = Tree.EphemeralCountOf(requester.Session) + 1L;
            if (RecordIfExceeded(ephemerals, _limits.EphemeralsPerSession, "quorate.maxEphemeralsPerSession"))
                return false;
        }
        return !requester.Has(ReplicatedSettings.EnforceQuota) || Tree.Quotas.Allows(path, 1, dataLength);
    }

    /// <summary>
    /// Returns how much of the reserve (the capacity withheld from ordinary writes) a znode with the given owner and size may use. The
    /// reserve keeps clients' leader elections and service registrations working when the tree is full.
    /// </summary>
    private ReserveAccess ReserveAccessOf(long owner, int bytes, int newZnodes)
    {
        if (bytes > StateBudget.SmallZnodeBytes)
            return ReserveAccess.None;
        if (owner == EphemeralType.Container)
            return ReserveAccess.Half;
        var session = EphemeralType.Session(owner);
        var isOneOfFew = session != SessionId.None && Tree.EphemeralCountOf(session) + newZnodes <= StateBudget.FewEphemerals;
        return isOneOfFew ? ReserveAccess.Whole : ReserveAccess.None;
    }

    /// <summary>
    /// Returns whether the tree may grow by the given amounts. If not, the limit that would be exceeded is recorded in
    /// <see cref="Exceeded"/>.
    /// </summary>
    private bool CheckRoom(int znodes, int dataBytes, int aclBytes, ReserveAccess access)
    {
        if (znodes > 0 && RecordIfExceeded(Tree.Count + znodes, _limits.Znodes, "quorate.maxZnodes", access))
            return false;
        if (dataBytes > 0 && RecordIfExceeded(Tree.Bytes + dataBytes, _limits.DataBytes, "quorate.maxDataBytes", access))
            return false;
        var stateBytes = StateBudget.BytesOf(Tree) + StateBudget.BytesOf(znodes, dataBytes, aclBytes);
        return !RecordIfExceeded(stateBytes, _limits.StateBytes, "quorate.maxStateBytes", access);
    }

    /// <summary>Validates the ACL of the current operation, and converts it for storage.</summary>
    private bool TryConvertAcl(in RequestContext requester, AclList given)
    {
        if (RecordIfExceeded(_expansion, ExpansionBytesMax, "the limit on the bytes that auth entries add to the ACLs of one multi"))
            return false;
        _acl.Clear();
        var before = _acl.Appended;
        var error = AclRules.Fix(given, requester.Identities, requester.ReplicatedSettings, _limits, new(_acl), out var exceeded);
        Exceeded = exceeded;
        Tree.Work.Visit(given.Bytes.Length + _acl.Appended - before);
        _expansion += Math.Max(0, _acl.Length - given.Bytes.Length);
        return error == ErrorCode.Ok;
    }

    /// <summary>
    /// Returns how many bytes it takes to store the current operation's ACL. Identical ACLs are shared, so one that is already stored takes
    /// none.
    /// </summary>
    private int NewAclBytes() => _acl.Written.SequenceEqual(AclList.Open) || Tree.Acls.Has(_acl.Written) ? 0 : _acl.Length;

    private ReadOnlySpan<byte> AppendSequenceNumber(ReadOnlySpan<byte> prefix, int number)
    {
        _path.Clear();
        _path.Append(prefix);
        Paths.AppendSuffix(_path, number);
        return _path.Written;
    }

    private ErrorCode Delete(in RequestContext requester, scoped ref JuteReader reader, Changes changes)
    {
        var request = PathIntRequest.Read(ref reader);
        if (reader.Failed || request.PathIsNull)
            return ErrorCode.MarshallingError;
        if (!Paths.MayBeDeleted(request.Path))
            return ErrorCode.BadArguments;
        var parent = Tree.Find(Paths.Parent(request.Path));
        if (parent == Tree.None)
            return ErrorCode.NoNode;
        if (!IsAllowed(requester, parent, Permissions.Delete))
            return ErrorCode.NoAuth;
        var slot = Tree.Find(request.Path);
        if (slot == Tree.None)
            return ErrorCode.NoNode;
        if (!Matches(request.Value, Tree.VersionOf(slot)))
            return ErrorCode.BadVersion;
        if (Tree.ChildCountOf(slot) > 0)
            return ErrorCode.NotEmpty;
        Remove(slot, requester.Zxid, changes);
        return ErrorCode.Ok;
    }

    private ErrorCode SetData(in RequestContext requester, scoped ref JuteReader reader, Changes changes, JuteWriter reply)
    {
        var request = SetDataRequest.Read(ref reader);
        if (reader.Failed)
            return ErrorCode.MarshallingError;
        if (request.PathIsNull || !Paths.IsValid(request.Path))
            return ErrorCode.BadArguments;
        var slot = Tree.Find(request.Path);
        if (slot == Tree.None)
            return ErrorCode.NoNode;
        if (!IsAllowed(requester, slot, Permissions.Write))
            return ErrorCode.NoAuth;
        var growth = request.Data.Length - Tree.DataOf(slot, out _).Length;
        var size = request.Path.Length + request.Data.Length;
        if (growth > 0 && !CheckRoom(znodes: 0, growth, aclBytes: 0, ReserveAccessOf(Tree.OwnerOf(slot), size, newZnodes: 0)))
            return ErrorCode.QuotaExceeded;
        if (growth != 0 && requester.Has(ReplicatedSettings.EnforceQuota) && !Tree.Quotas.Allows(request.Path, 0, growth))
            return ErrorCode.QuotaExceeded;
        if (!Matches(request.Version, Tree.VersionOf(slot)))
            return ErrorCode.BadVersion;
        Tree.SetData(slot, request.Data, request.DataIsNull, requester.Zxid, requester.Time.Milliseconds);
        changes.Add(ChangeKind.DataSet, Tree.StoredPathOf(slot), Tree.AclOf(slot), AclTable.OpenToAll);
        if (requester.InMulti)
            MultiHeader.Write(reply, OpCode.SetData, ErrorCode.Ok);
        Tree.StatOf(slot).Write(reply);
        return ErrorCode.Ok;
    }

    private ErrorCode SetAcl(in RequestContext requester, scoped ref JuteReader reader, JuteWriter reply)
    {
        var request = SetAclRequest.Read(ref reader);
        if (reader.Failed)
            return ErrorCode.MarshallingError;
        if (request.PathIsNull || !Paths.IsValid(request.Path))
            return ErrorCode.BadArguments;
        if (!TryConvertAcl(requester, request.Acl))
            return ErrorCode.InvalidAcl;
        var slot = Tree.Find(request.Path);
        if (slot == Tree.None)
            return ErrorCode.NoNode;
        if (!IsAllowed(requester, slot, Permissions.Admin))
            return ErrorCode.NoAuth;
        if (!Matches(request.Version, Tree.AversionOf(slot)))
            return ErrorCode.BadVersion;
        var aclBytes = NewAclBytes();
        if (aclBytes > 0 && !CheckRoom(znodes: 0, dataBytes: 0, aclBytes, ReserveAccess.None))
            return ErrorCode.QuotaExceeded;
        Tree.SetAcl(slot, Tree.Acls.Intern(ReadList(_acl.Written)));
        Tree.StatOf(slot).Write(reply);
        return ErrorCode.Ok;
    }

    private ErrorCode Check(in RequestContext requester, scoped ref JuteReader reader)
    {
        var request = PathIntRequest.Read(ref reader);
        if (reader.Failed)
            return ErrorCode.MarshallingError;
        if (request.PathIsNull || !Paths.IsValid(request.Path))
            return ErrorCode.BadArguments;
        var slot = Tree.Find(request.Path);
        if (slot == Tree.None)
            return ErrorCode.NoNode;
        if (!IsAllowed(requester, slot, Permissions.Read))
            return ErrorCode.NoAuth;
        return Matches(request.Value, Tree.VersionOf(slot)) ? ErrorCode.Ok : ErrorCode.BadVersion;
    }

    private void Remove(int slot, Zxid zxid, Changes changes)
    {
        var parent = Tree.ParentOf(slot);
        changes.Add(ChangeKind.Deleted, Tree.StoredPathOf(slot), Tree.AclOf(slot), Tree.AclOf(parent), Tree.IsContender(slot));
        Tree.Delete(slot, zxid);
        if (EphemeralType.IsDeletedByServer(Tree.OwnerOf(parent)) && Tree.ChildCountOf(parent) == 0)
            changes.Emptied.Add(parent);
    }

    private bool IsAllowed(in RequestContext requester, int slot, Permissions permission)
    {
        if (!Access.Allows(Tree.Acls, Tree.AclOf(slot), permission, requester.Identities, requester.Has(ReplicatedSettings.SkipAcl)))
            return false;
        return !IsForSuperUser(requester, slot, permission) || Access.IsSuper(Tree.Acls, requester.Identities);
    }

    /// <summary>
    /// Whether the <c>ClosedRoot</c> setting reserves the given permission on the znode for the super user. This covers the root while its
    /// ACL is open to all, and all writes in /zookeeper. The ACLs in /zookeeper cannot be trusted, because any client could have changed
    /// them before the setting was enabled.
    /// </summary>
    private bool IsForSuperUser(in RequestContext requester, int slot, Permissions permission)
    {
        if (!requester.Has(ReplicatedSettings.ClosedRoot))
            return false;
        if (slot == Tree.Root)
            return Tree.AclOf(slot) == AclTable.OpenToAll;
        return permission != Permissions.Read && SystemNodes.Contains(Tree.PathOf(slot));
    }

    private static AclList ReadList(ReadOnlySpan<byte> bytes)
    {
        var reader = new JuteReader(bytes);
        return AclList.Read(ref reader);
    }

    /// <summary>Whether a version matches the expected one; −1 matches every version.</summary>
    private static bool Matches(int wanted, int version) => wanted == -1 || wanted == version;
}
