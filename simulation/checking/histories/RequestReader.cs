namespace Quorate.Simulation.Histories;

/// <summary>Parses the Jute-encoded body of a request, taken from a client frame or from a log entry.</summary>
internal static class RequestReader
{
    /// <summary>
    /// Parses a request body. Returns <see cref="Request.Malformed"/> if the body is malformed, which includes a null path.
    /// </summary>
    public static Request Read(OpCode op, ReadOnlySpan<byte> record)
    {
        var reader = new JuteReader(record);
        var request = Read(op, ref reader);
        return reader.Failed ? new Request.Malformed(op, TakesZxid: op == OpCode.Multi) : request;
    }

    /// <summary>
    /// Parses an ACL. The ACL that grants everything to world:anyone is always returned as the shared <c>Acl.Open</c> instance.
    /// </summary>
    public static Acl? Read(AclList list)
    {
        if (list.IsNull)
            return null;
        if (list.Count == 1 && IsOpen(list))
            return Acl.Open;
        var items = new List<AclItem>(list.Count);
        foreach (var entry in list)
            items.Add(new(entry.Permissions, Text(entry.Scheme), entry.HasNull ? null : Text(entry.Id)));
        return new(items);
    }

    private static bool IsOpen(AclList list)
    {
        foreach (var entry in list)
            if (entry.Permissions != Permissions.All || entry.HasNull || !entry.Scheme.SequenceEqual("world"u8)
                || !entry.Id.SequenceEqual("anyone"u8))
                return false;
        return true;
    }

    /// <summary>Decodes a UTF-8 string from the wire.</summary>
    public static string Text(ReadOnlySpan<byte> bytes) => Encoding.UTF8.GetString(bytes);

    private static Request Read(OpCode op, scoped ref JuteReader reader) => op switch
    {
        OpCode.Create or OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl => Create(op, ref reader),
        OpCode.SetData => SetData(ref reader),
        OpCode.SetAcl => SetAcl(ref reader),
        OpCode.Delete or OpCode.Check or OpCode.RemoveWatches or OpCode.CheckWatches or OpCode.AddWatch => PathAndNumber(op, ref reader),
        OpCode.DeleteContainer => Text(reader.Buffer(out var isNull)) is var path && isNull
            ? new Request.Malformed(op, TakesZxid: true)
            : new Request.DeleteContainer(path),
        OpCode.Exists or OpCode.GetData or OpCode.GetChildren or OpCode.GetChildren2 =>
            new Request.Read(op, Text(reader.NonNull()), reader.Bool()),
        OpCode.GetAcl or OpCode.GetAllChildrenNumber => new Request.Read(op, Text(reader.NonNull())),
        OpCode.GetEphemerals => new Request.Read(op, Text(reader.Buffer(out _))),
        OpCode.Sync => new Request.Sync(Text(reader.Buffer(out _))),
        OpCode.Multi or OpCode.MultiRead => Multi(op, ref reader),
        OpCode.Sasl => new Request.Sasl(Text(reader.Buffer(out _))),
        OpCode.SetWatches or OpCode.SetWatches2 => SetWatches(op, ref reader),
        OpCode.Auth => Auth(ref reader),
        OpCode.Reconfig => Reconfig(ref reader),
        _ => new Request.Plain(op),
    };

    private static Request Create(OpCode op, scoped ref JuteReader reader)
    {
        var create = CreateRequest.Read(ref reader, op);
        if (create.PathIsNull)
            return new Request.Malformed(op, TakesZxid: true);
        return new Request.Create(op, Text(create.Path), Bytes(create.Data, create.DataIsNull), Read(create.Acl), create.Flags, create.Ttl);
    }

    private static Request.SetData SetData(scoped ref JuteReader reader)
    {
        var set = SetDataRequest.Read(ref reader);
        return new(Text(set.Path), Bytes(set.Data, set.DataIsNull), set.Version);
    }

    private static Request.SetAcl SetAcl(scoped ref JuteReader reader)
    {
        var set = SetAclRequest.Read(ref reader);
        return new(Text(set.Path), Read(set.Acl), set.Version);
    }

    private static Request PathAndNumber(OpCode op, scoped ref JuteReader reader)
    {
        var request = PathIntRequest.Read(ref reader);
        var path = Text(request.Path);
        return op switch
        {
            OpCode.Delete when request.PathIsNull => new Request.Malformed(op, TakesZxid: true),
            OpCode.Delete => new Request.Delete(path, request.Value),
            OpCode.Check => new Request.Check(path, request.Value),
            OpCode.AddWatch when request.PathIsNull || request.Value is not (0 or 1) => new Request.Malformed(op),
            OpCode.AddWatch => new Request.AddWatch(path, request.Value == 1),
            _ when request.Value is < 1 or > 5 => new Request.Malformed(op),
            _ when request.PathIsNull => new Request.Malformed(op, Error: ErrorCode.NoWatcher),
            _ => new Request.Watches(op, path, request.Value),
        };
    }

    /// <summary>
    /// Parses a multi or multiRead. Whether a malformed multi consumes a zxid depends on its defect
    /// (kernel/docs/protocol.md#malformed-multis).
    /// </summary>
    private static Request Multi(OpCode whole, scoped ref JuteReader reader)
    {
        var parts = new List<Request>();
        for (var header = MultiHeader.Read(ref reader); !header.Done && !reader.Failed; header = MultiHeader.Read(ref reader))
        {
            var fits = whole == OpCode.MultiRead
                ? header.Op is OpCode.GetData or OpCode.GetChildren
                : header.Op is OpCode.Create or OpCode.Create2 or OpCode.CreateContainer
                    or OpCode.CreateTtl or OpCode.Delete or OpCode.SetData
                    or OpCode.Check;
            var start = reader.Rest;
            if (fits && header.Op is OpCode.Create or OpCode.Create2 or OpCode.CreateContainer
                && FaultOfCreate(header.Op, reader) is { } malformed)
                return malformed;
            if (!fits || (start.Length >= sizeof(int) && new JuteReader(start).Int() == -1))
                reader.Fail();
            else
                parts.Add(Read(header.Op, ref reader));
        }
        return whole == OpCode.Multi ? new Request.Multi(parts) : new Request.MultiRead([.. parts.OfType<Request.Read>()]);
    }

    private static Request.Malformed? FaultOfCreate(OpCode op, JuteReader ahead)
    {
        var create = CreateRequest.Read(ref ahead, op);
        return !ahead.Failed && create.Acl.IsNull && create.Flags is >= 0 and <= 6 ? new(OpCode.Multi)
            : ahead.Failed || create.Flags is < 0 or > 4 ? new(OpCode.Multi, TakesZxid: true) : null;
    }

    private static Request.SetWatches SetWatches(OpCode op, scoped ref JuteReader reader)
    {
        var set = SetWatchesRequest.Read(ref reader, op);
        return new(op, set.RelativeZxid, Paths(set.Data), Paths(set.Exist), Paths(set.Child), Paths(set.Persistent), Paths(set.Recursive));
    }

    private static List<string> Paths(PathList list)
    {
        var paths = new List<string>(list.Count);
        foreach (var path in list)
            paths.Add(Text(path));
        return paths;
    }

    private static Request.Auth Auth(scoped ref JuteReader reader)
    {
        var auth = AuthRequest.Read(ref reader);
        return new(Text(auth.Scheme), auth.Credentials.ToArray());
    }

    private static Request.Reconfig Reconfig(scoped ref JuteReader reader)
    {
        var request = ReconfigRequest.Read(ref reader);
        return new(Text(request.Joining), Text(request.Leaving), Text(request.Members), request.Version);
    }

    private static byte[]? Bytes(ReadOnlySpan<byte> bytes, bool isNull) => isNull ? null : bytes.ToArray();
}
