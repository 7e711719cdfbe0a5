namespace Quorate.Kernel.Wire;

/// <summary>The eight-byte header of each request.</summary>
internal readonly record struct RequestHeader(int Xid, OpCode Op)
{
    /// <summary>The length of the header in bytes.</summary>
    public const int Length = 8;

    /// <summary>Splits a frame into header and record. Returns false if the frame is too short.</summary>
    public static bool TryRead(ReadOnlySpan<byte> frame, out RequestHeader header, out ReadOnlySpan<byte> record)
    {
        var reader = new JuteReader(frame);
        header = new(reader.Int(), (OpCode)reader.Int());
        record = reader.Failed ? default : reader.Rest;
        return !reader.Failed;
    }

    public void Write(JuteWriter writer)
    {
        writer.Int(Xid);
        writer.Int((int)Op);
    }
}

/// <summary>The body of a create, create2, createContainer or createTTL request.</summary>
internal readonly ref struct CreateRequest
{
    /// <summary>The path; empty if <see cref="PathIsNull"/>.</summary>
    public ReadOnlySpan<byte> Path { get; private init; }
    public bool PathIsNull { get; private init; }
    public ReadOnlySpan<byte> Data { get; private init; }
    public bool DataIsNull { get; private init; }
    public AclList Acl { get; private init; }
    /// <summary>The create mode, 0 to 6.</summary>
    public int Flags { get; private init; }
    /// <summary>The time to live in milliseconds; −1 unless the request is createTTL.</summary>
    public long Ttl { get; private init; }

    /// <summary>Decodes the record. Only createTTL has a TTL field.</summary>
    public static CreateRequest Read(scoped ref JuteReader reader, OpCode op)
    {
        var path = reader.Buffer(out var pathIsNull);
        var data = reader.Buffer(out var dataIsNull);
        var acl = AclList.Read(ref reader);
        var flags = reader.Int();
        var ttl = op == OpCode.CreateTtl ? reader.Long() : -1;
        return new() { Path = path, PathIsNull = pathIsNull, Data = data, DataIsNull = dataIsNull, Acl = acl, Flags = flags, Ttl = ttl };
    }
}

/// <summary>
/// The body of a request that consists of a path and an integer. The integer is the version for delete and check, the mode for addWatch,
/// and the watcher type for removeWatches and checkWatches.
/// </summary>
internal readonly ref struct PathIntRequest
{
    /// <summary>The path; empty if <see cref="PathIsNull"/>.</summary>
    public ReadOnlySpan<byte> Path { get; private init; }
    public bool PathIsNull { get; private init; }
    /// <summary>The version, mode or type, depending on the operation.</summary>
    public int Value { get; private init; }

    public static PathIntRequest Read(scoped ref JuteReader reader) =>
        new() { Path = reader.Buffer(out var isNull), PathIsNull = isNull, Value = reader.Int() };
}

/// <summary>The body of a setData request.</summary>
internal readonly ref struct SetDataRequest
{
    /// <summary>The path; empty if <see cref="PathIsNull"/>.</summary>
    public ReadOnlySpan<byte> Path { get; private init; }
    public bool PathIsNull { get; private init; }
    public ReadOnlySpan<byte> Data { get; private init; }
    public bool DataIsNull { get; private init; }
    /// <summary>The required version of the data; −1 for any.</summary>
    public int Version { get; private init; }

    public static SetDataRequest Read(scoped ref JuteReader reader)
    {
        var path = reader.Buffer(out var pathIsNull);
        var data = reader.Buffer(out var dataIsNull);
        return new() { Path = path, PathIsNull = pathIsNull, Data = data, DataIsNull = dataIsNull, Version = reader.Int() };
    }
}

/// <summary>The body of a setACL request.</summary>
internal readonly ref struct SetAclRequest
{
    /// <summary>The path; empty if <see cref="PathIsNull"/>.</summary>
    public ReadOnlySpan<byte> Path { get; private init; }
    public bool PathIsNull { get; private init; }
    public AclList Acl { get; private init; }
    /// <summary>The required version of the ACL; −1 for any.</summary>
    public int Version { get; private init; }

    public static SetAclRequest Read(scoped ref JuteReader reader) =>
        new() { Path = reader.Buffer(out var isNull), PathIsNull = isNull, Acl = AclList.Read(ref reader), Version = reader.Int() };
}

/// <summary>The body of an exists, getData, getChildren or getChildren2 request: a path, and whether to watch it.</summary>
internal readonly ref struct ReadRequest
{
    /// <summary>
    /// A Quorate extension: a client appends this marker to a getChildren request to ask for only the first part of a long child list.
    /// </summary>
    public static ReadOnlySpan<byte> FirstChildren => "quorate:first"u8;

    /// <summary>The path; empty if <see cref="PathIsNull"/>.</summary>
    public ReadOnlySpan<byte> Path { get; private init; }
    public bool PathIsNull { get; private init; }
    /// <summary>Whether to set a one-shot watch.</summary>
    public bool Watch { get; private init; }

    public static ReadRequest Read(scoped ref JuteReader reader) =>
        new() { Path = reader.Buffer(out var isNull), PathIsNull = isNull, Watch = reader.Bool() };
}

/// <summary>The body of a getACL, sync, getEphemerals or getAllChildrenNumber request, which is just a path.</summary>
internal readonly ref struct PathRequest
{
    /// <summary>The path; empty if <see cref="PathIsNull"/>.</summary>
    public ReadOnlySpan<byte> Path { get; private init; }
    public bool PathIsNull { get; private init; }

    public static PathRequest Read(scoped ref JuteReader reader) => new() { Path = reader.Buffer(out var isNull), PathIsNull = isNull };
}

/// <summary>The body of an auth request.</summary>
internal readonly ref struct AuthRequest
{
    /// <summary>The scheme, in UTF-8; empty if null.</summary>
    public ReadOnlySpan<byte> Scheme { get; private init; }
    public ReadOnlySpan<byte> Credentials { get; private init; }

    public static AuthRequest Read(scoped ref JuteReader reader)
    {
        reader.Int();   // skip the unused "type" field
        var scheme = reader.Buffer(out _);
        return new() { Scheme = scheme, Credentials = reader.Buffer(out _) };
    }
}
