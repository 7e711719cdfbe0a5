namespace Quorate.Simulation.Checking;

/// <summary>
/// The part of the model that executes client writes. It checks for errors in the same order as ZooKeeper
/// (kernel/docs/semantics.md#order-of-checks).
/// </summary>
internal sealed partial class ZnodeModel
{
    private const long TtlMax = (1L << 40) - 1;

    /// <summary>The share of each tree size limit, in 64ths, that is reserved for small ephemeral and container znodes.</summary>
    private const int WholeReserve = 2;

    private Undo? _undo;   // the undo log of the multi being executed; null outside a multi

    /// <summary>The context in which a write executes: its log entry, its zxid, and whether it is part of a multi.</summary>
    private readonly record struct RequestContext(CommittedEntry Entry, Zxid Zxid, bool InMulti)
    {
        public bool Has(ReplicatedSettings rule) => (Entry.Rules & rule) != 0;

        public bool May(string path, Znode znode, Permissions permission) =>
            (path == PathRules.Root && znode.Acl == Acl.Open && Has(ReplicatedSettings.ClosedRoot))
            || (Has(ReplicatedSettings.ClosedRoot) && permission != Permissions.Read
                && (path + "/").StartsWith("/zookeeper/", StringComparison.Ordinal))
                ? Entry.ProvenIdentities.Any(static proof => proof.Scheme == "super")
                : AccessRules.Allows(znode.Acl, permission, Entry.ProvenIdentities, Has(ReplicatedSettings.SkipAcl));
    }

    private sealed class Undo
    {
        public List<(string Path, VersionChain<Znode>? Before)> Znodes { get; } = [];
        public List<(SessionId Id, VersionChain<ModelSession>? Before)> Sessions { get; } = [];
        public required int Changes { get; init; }
    }

    /// <summary>
    /// Executes a multi atomically. If one operation fails, the multi is rolled back and every result becomes an error result, although the
    /// reply header says Ok (kernel/docs/protocol.md#multi-results).
    /// </summary>
    private Answer PerformAll(in RequestContext requester, Request.Multi multi)
    {
        if (multi.Parts.Count > _limits.MultiOperations)
            return new(ErrorCode.MarshallingError, requester.Zxid);
        var zxid = requester.Zxid;
        _undo = new() { Changes = _changes.Count };
        var results = new List<Answer>(multi.Parts.Count);
        foreach (var part in multi.Parts)
        {
            results.Add(Perform(requester, part));
            if (results[^1].Error != ErrorCode.Ok)
                break;
        }
        if (results.Count > 0 && results[^1].Error != ErrorCode.Ok)
        {
            RollBack(_undo);
            results = [.. multi.Parts.Select((_, i) => new Answer(
                i < results.Count - 1 ? ErrorCode.Ok : i > results.Count - 1 ? ErrorCode.RuntimeInconsistency : results[i].Error, zxid))];
        }
        _undo = null;
        return new(ErrorCode.Ok, requester.Zxid) { Parts = results };
    }

    private void RollBack(Undo undo)
    {
        _undo = null;
        foreach (var (path, before) in Enumerable.Reverse(undo.Znodes))
        {
            CountUsage(path, Current(path), -1);
            CountUsage(path, before?.Value, +1);
            Restore(_znodes, path, before);
        }
        foreach (var (id, before) in Enumerable.Reverse(undo.Sessions))
            Restore(_sessions, id, before);
        _changes.RemoveRange(undo.Changes, _changes.Count - undo.Changes);
    }

    private static void Restore<TKey, T>(Dictionary<TKey, VersionChain<T>> into, TKey key, VersionChain<T>? before)
        where TKey : notnull
        where T : class
    {
        if (before is null)
            into.Remove(key);
        else
            into[key] = before;
    }

    private Answer Perform(in RequestContext requester, Request request) => request switch
    {
        Request.Create create => Create(requester, create),
        Request.Delete delete => Delete(requester, delete),
        Request.DeleteContainer delete => DeleteContainer(requester, delete),
        Request.SetData set => SetData(requester, set),
        Request.SetAcl set => SetAcl(requester, set),
        Request.Check check => Check(requester, check),
        _ => new(ErrorCode.MarshallingError, requester.Zxid),
    };

    private Answer Create(in RequestContext requester, Request.Create request)
    {
        var op = !requester.InMulti ? request.Op : request.Flags switch
        {
            4 => OpCode.CreateContainer,   // inside a multi, the create flags override the opcode (4 means container)
            >= 0 and <= 3 when request.Op == OpCode.CreateTtl => OpCode.Create,
            _ => request.Op,
        };
        var hasTtl = request.Flags is 5 or 6;
        if (request.Flags is < 0 or > 6)
            return new(ErrorCode.BadArguments, requester.Zxid);
        if (hasTtl && !requester.Has(ReplicatedSettings.ExtendedTypes))
            return new(ErrorCode.Unimplemented, requester.Zxid);
        if (hasTtl != (op == OpCode.CreateTtl) || (hasTtl && request.Ttl is < 1 or > TtlMax))
            return new(ErrorCode.BadArguments, requester.Zxid);
        var kind = op == OpCode.CreateContainer ? ZnodeKind.Container : hasTtl ? ZnodeKind.Ttl
            : request.Flags is 1 or 3 ? ZnodeKind.Ephemeral : ZnodeKind.Persistent;
        if (!PathRules.HasForm(request.Path))
            return new(ErrorCode.BadArguments, requester.Zxid);
        if (Stored(requester, request.Acl) is not { } acl)
            return new(ErrorCode.InvalidAcl, requester.Zxid);
        var above = PathRules.Parent(request.Path);
        if (Current(above) is not { } parent)
            return new(ErrorCode.NoNode, requester.Zxid);
        if (!requester.May(above, parent, Permissions.Create))
            return new(ErrorCode.NoAuth, requester.Zxid);
        var isSequential = request.Flags is 2 or 3 or 6;
        var path = isSequential ? request.Path + parent.Creates.ToString(parent.Creates < 0 ? "D9" : "D10", CultureInfo.InvariantCulture)
            : request.Path;
        if (!PathRules.IsValid(path))
            return new(ErrorCode.BadArguments, requester.Zxid);
        if (Current(path) is not null)
            return new(ErrorCode.NodeExists, requester.Zxid);
        if (parent.Kind == ZnodeKind.Ephemeral)
            return new(ErrorCode.NoChildrenForEphemerals, requester.Zxid);
        if (!Fits(requester, path, request.Data?.Length ?? 0, kind, acl))
            return new(ErrorCode.QuotaExceeded, requester.Zxid);

        var znode = new Znode
        {
            Data = request.Data,
            Acl = acl,
            Kind = kind,
            Owner = kind == ZnodeKind.Ephemeral ? requester.Entry.Session : SessionId.None,
            Ttl = kind == ZnodeKind.Ttl ? request.Ttl : 0,
            Creates = kind == ZnodeKind.Container ? FirstSequenceNumber : 0,
            Czxid = requester.Zxid,
            Mzxid = requester.Zxid,
            Pzxid = requester.Zxid,
            Ctime = requester.Entry.Time.Milliseconds,
            Mtime = requester.Entry.Time.Milliseconds,
        };
        Put(path, znode);
        var creates = parent.Creates == int.MaxValue ? int.MaxValue : parent.Creates + 1;
        Put(above, parent with { Creates = creates, Pzxid = requester.Zxid, Children = parent.Children.Add(PathRules.Name(path)) });
        if (kind == ZnodeKind.Ephemeral && Current(requester.Entry.Session) is { } session)
            Put(requester.Entry.Session, session with { Ephemerals = session.Ephemerals.Add(path) });
        InitializeStats(path);
        Charge(path, 1, znode.DataLength);
        _changes.Add(new(ZnodeChangeKind.Created, path, requester.Zxid, acl, parent.Acl));
        return new(ErrorCode.Ok, requester.Zxid) { Path = path, Stat = op != OpCode.Create ? Current(path)!.Stat : null };
    }

    private bool Fits(in RequestContext requester, string path, int length, ZnodeKind kind, Acl acl)
    {
        var bytes = Utf8(path) + length;
        var ephemerals = kind == ZnodeKind.Ephemeral ? Current(requester.Entry.Session)!.Ephemerals.Count + 1 : 0;
        return path.Count('/') <= _limits.PathDepth
            && HasRoom(1, bytes, NewBytes(acl), ClosedSixtyFourths(kind, bytes + NewBytes(acl), ephemerals))
            && ephemerals <= _limits.EphemeralsPerSession
            && !ExceedsQuota(requester, path, 1, length);
    }

    /// <summary>
    /// Returns how many 64ths of each tree size limit must remain free after a write to such a znode. Small ephemeral znodes may use the
    /// whole reserve, and small containers half of it (kernel/docs/design/limits.md#the-reserve).
    /// </summary>
    private static int ClosedSixtyFourths(ZnodeKind kind, long bytes, int ephemeralsOfOwner) => kind switch
    {
        ZnodeKind.Ephemeral when bytes <= 4096 && ephemeralsOfOwner <= 64 => 0,
        ZnodeKind.Container when bytes <= 4096 => WholeReserve / 2,
        _ => WholeReserve,
    };

    private bool HasRoom(int znodes, long bytes, long aclBytes, int closedSixtyFourths)
    {
        var acls = Acl.Open.Bytes + _aclUses.Keys.Sum(static used => used.Bytes) + aclBytes;
        return (znodes == 0 || IsWithin(_count + znodes, _limits.Znodes))
            && (bytes == 0 || IsWithin(_bytes + bytes, _limits.DataBytes))
            && IsWithin(160L * (_count + znodes) + _bytes + bytes + 6 * acls, _limits.StateBytes);

        bool IsWithin(long amount, long limit) => limit - amount >= (Int128)limit * closedSixtyFourths / 64;
    }

    /// <summary>Returns the given ACL as the server stores it, or null if it is invalid or too large.</summary>
    private Acl? Stored(in RequestContext requester, Acl? given) =>
        AccessRules.Stored(given, requester.Entry.ProvenIdentities, requester.Entry.Rules) is { } acl
        && (acl == Acl.Open || acl.Bytes <= _limits.BytesPerAcl) && Math.Max(given!.Items.Count, acl.Items.Count) <= _limits.AclEntries
            ? acl
            : null;

    private long NewBytes(Acl acl) => acl == Acl.Open || _aclUses.ContainsKey(acl) ? 0 : acl.Bytes;

    private Answer Delete(in RequestContext requester, Request.Delete request)
    {
        if (!PathRules.HasForm(request.Path) || PathRules.IsReserved(request.Path))
            return new(ErrorCode.BadArguments, requester.Zxid);
        if (Current(PathRules.Parent(request.Path)) is not { } parent)
            return new(ErrorCode.NoNode, requester.Zxid);
        if (!requester.May(PathRules.Parent(request.Path), parent, Permissions.Delete))
            return new(ErrorCode.NoAuth, requester.Zxid);
        if (Current(request.Path) is not { } znode)
            return new(ErrorCode.NoNode, requester.Zxid);
        if (!Matches(request.Version, znode.Version))
            return new(ErrorCode.BadVersion, requester.Zxid);
        if (znode.Children.Count > 0)
            return new(ErrorCode.NotEmpty, requester.Zxid);
        Remove(request.Path, requester.Zxid);
        return new(ErrorCode.Ok, requester.Zxid);
    }

    private Answer DeleteContainer(in RequestContext requester, Request.DeleteContainer request)
    {
        if (!PathRules.HasForm(request.Path) || PathRules.IsReserved(request.Path))
            return new(ErrorCode.BadArguments, requester.Zxid);
        if (Current(request.Path) is not { } znode)
            return new(ErrorCode.NoNode, requester.Zxid);
        if (!requester.May(PathRules.Parent(request.Path), Current(PathRules.Parent(request.Path))!, Permissions.Delete))
            return new(ErrorCode.NoAuth, requester.Zxid);
        if (znode.Children.Count > 0)
            return new(ErrorCode.NotEmpty, requester.Zxid);
        if (znode.Kind is not (ZnodeKind.Container or ZnodeKind.Ttl))
            return new(ErrorCode.BadVersion, requester.Zxid);
        Remove(request.Path, requester.Zxid);
        return new(ErrorCode.Ok, requester.Zxid);
    }

    private Answer SetData(in RequestContext requester, Request.SetData request)
    {
        if (!PathRules.IsValid(request.Path))
            return new(ErrorCode.BadArguments, requester.Zxid);
        if (Current(request.Path) is not { } znode)
            return new(ErrorCode.NoNode, requester.Zxid);
        if (!requester.May(request.Path, znode, Permissions.Write))
            return new(ErrorCode.NoAuth, requester.Zxid);
        var growth = (request.Data?.Length ?? 0) - znode.DataLength;
        var ephemerals = Current(znode.Owner)?.Ephemerals.Count ?? 0;
        var closed = ClosedSixtyFourths(znode.Kind, Utf8(request.Path) + znode.DataLength + growth, ephemerals);
        if ((growth > 0 && !HasRoom(0, growth, 0, closed)) || ExceedsQuota(requester, request.Path, 0, growth))
            return new(ErrorCode.QuotaExceeded, requester.Zxid);
        if (!Matches(request.Version, znode.Version))
            return new(ErrorCode.BadVersion, requester.Zxid);
        var set = znode with
        {
            Data = request.Data,
            Version = unchecked(znode.Version + 1),
            Mzxid = requester.Zxid,
            Mtime = requester.Entry.Time.Milliseconds,
        };
        Put(request.Path, set);
        Charge(request.Path, 0, growth);
        _changes.Add(new(ZnodeChangeKind.DataSet, request.Path, requester.Zxid, znode.Acl, Acl.Open));
        return new(ErrorCode.Ok, requester.Zxid) { Stat = set.Stat };
    }

    private Answer SetAcl(in RequestContext requester, Request.SetAcl request)
    {
        if (!PathRules.IsValid(request.Path))
            return new(ErrorCode.BadArguments, requester.Zxid);
        if (Stored(requester, request.Acl) is not { } acl)
            return new(ErrorCode.InvalidAcl, requester.Zxid);
        if (Current(request.Path) is not { } znode)
            return new(ErrorCode.NoNode, requester.Zxid);
        if (!requester.May(request.Path, znode, Permissions.Admin))
            return new(ErrorCode.NoAuth, requester.Zxid);
        if (!Matches(request.Version, znode.Aversion))
            return new(ErrorCode.BadVersion, requester.Zxid);
        if (NewBytes(acl) > 0 && !HasRoom(0, 0, NewBytes(acl), WholeReserve))
            return new(ErrorCode.QuotaExceeded, requester.Zxid);
        var set = znode with { Acl = acl, Aversion = unchecked(znode.Aversion + 1) };
        Put(request.Path, set);
        return new(ErrorCode.Ok, requester.Zxid) { Stat = set.Stat };
    }

    private Answer Check(in RequestContext requester, Request.Check request)
    {
        if (!PathRules.IsValid(request.Path))
            return new(ErrorCode.BadArguments, requester.Zxid);
        if (Current(request.Path) is not { } znode)
            return new(ErrorCode.NoNode, requester.Zxid);
        if (!requester.May(request.Path, znode, Permissions.Read))
            return new(ErrorCode.NoAuth, requester.Zxid);
        return new(Matches(request.Version, znode.Version) ? ErrorCode.Ok : ErrorCode.BadVersion, requester.Zxid);
    }

    private void Remove(string path, Zxid zxid)
    {
        var above = PathRules.Parent(path);
        var (znode, parent) = (Current(path)!, Current(above)!);
        Put(path, null);
        Put(above, parent with { Pzxid = zxid, Children = parent.Children.Remove(PathRules.Name(path)) });
        if (znode.Owner != SessionId.None && Current(znode.Owner) is { } owner)
            Put(znode.Owner, owner with { Ephemerals = owner.Ephemerals.Remove(path) });
        Charge(path, -1, -znode.DataLength);
        _changes.Add(new(ZnodeChangeKind.Deleted, path, zxid, znode.Acl, parent.Acl));
    }

    /// <summary>Returns whether the version matches. −1 matches any version.</summary>
    private static bool Matches(int wanted, int version) => wanted == -1 || wanted == version;
}
