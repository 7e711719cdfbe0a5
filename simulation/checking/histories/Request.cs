namespace Quorate.Simulation.Histories;

/// <summary>A decoded client request. Opcodes whose requests have the same fields share a subtype.</summary>
/// <param name="Op">The opcode.</param>
/// <param name="Path">The path, or an empty string if the request has none.</param>
/// <remarks>Record equality compares arrays by reference. Use <see cref="IsSame"/> to compare their contents.</remarks>
internal abstract record Request(OpCode Op, string Path)
{
    /// <summary>A create, create2, createContainer or createTTL. <paramref name="Ttl"/> is −1 except for createTTL.</summary>
    public sealed record Create(OpCode Op, string Path, byte[]? Data, Acl? Acl, int Flags = 0, long Ttl = -1) : Request(Op, Path);

    public sealed record Delete(string Path, int Version = -1) : Request(OpCode.Delete, Path);

    /// <summary>A deleteContainer request. The opcode is meant for the server's internal use, but clients can send it too.</summary>
    public sealed record DeleteContainer(string Path) : Request(OpCode.DeleteContainer, Path);

    public sealed record SetData(string Path, byte[]? Data, int Version = -1) : Request(OpCode.SetData, Path);

    public sealed record SetAcl(string Path, Acl? Acl, int Version = -1) : Request(OpCode.SetAcl, Path);

    /// <summary>A version check operation, which is valid only inside a multi.</summary>
    public sealed record Check(string Path, int Version) : Request(OpCode.Check, Path);

    public sealed record Multi(IReadOnlyList<Request> Parts) : Request(OpCode.Multi, "");

    /// <summary>An exists, getData, getChildren, getChildren2, getACL, getAllChildrenNumber, or getEphemerals with a prefix.</summary>
    public sealed record Read(OpCode Op, string Path, bool Watch = false) : Request(Op, Path);

    /// <summary>A multiRead. Its parts are getData and getChildren.</summary>
    public sealed record MultiRead(IReadOnlyList<Read> Parts) : Request(OpCode.MultiRead, "");

    public sealed record Sync(string Path) : Request(OpCode.Sync, Path);

    public sealed record AddWatch(string Path, bool Recursive) : Request(OpCode.AddWatch, Path);

    /// <summary>A removeWatches or checkWatches, with a watcher type (1 child, 2 data, 3 any, 4 persistent, 5 recursive).</summary>
    public sealed record Watches(OpCode Op, string Path, int Type) : Request(Op, Path);

    /// <summary>A setWatches or setWatches2, which the client sends after a reconnect.</summary>
    public sealed record SetWatches(
        OpCode Op, Zxid Seen, IReadOnlyList<string> Data, IReadOnlyList<string> Exist, IReadOnlyList<string> Child,
        IReadOnlyList<string> Persistent, IReadOnlyList<string> Recursive) : Request(Op, "");

    /// <summary>An auth request. The identity that it proves applies to the connection from the reply onward.</summary>
    public sealed record Auth(string Scheme, byte[] Credentials) : Request(OpCode.Auth, "");

    public sealed record Sasl(string Token) : Request(OpCode.Sasl, "");

    public sealed record Reconfig(string? Joining, string? Leaving, string? Members, long Version) : Request(OpCode.Reconfig, "");

    /// <summary>A request with only an opcode: ping, closeSession, whoAmI, or an unknown type.</summary>
    public sealed record Plain(OpCode Op) : Request(Op, "");

    /// <summary>
    /// A request that is rejected as malformed, regardless of the tree's state (kernel/docs/protocol.md#malformed-input).
    /// </summary>
    public sealed record Malformed(OpCode Op, bool TakesZxid = false, ErrorCode Error = ErrorCode.MarshallingError) : Request(Op, "");

    /// <summary>Whether the request goes through the log. Once executed, such a request consumes a zxid even if it fails.</summary>
    public bool IsWrite => HasWriteOp && this is not Malformed { TakesZxid: false };

    public bool HasWriteOp => Op is OpCode.Create or OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl or OpCode.Delete
        or OpCode.DeleteContainer or OpCode.SetData or OpCode.SetAcl or OpCode.Multi or OpCode.Reconfig or OpCode.CloseSession;

    /// <summary>Returns whether <paramref name="other"/> has the same opcode and fields, comparing data by content.</summary>
    public bool IsSame(Request other) => Op == other.Op && (this, other) switch
    {
        (Create a, Create b) => a.Path == b.Path && Same(a.Data, b.Data) && a.Acl == b.Acl && a.Flags == b.Flags && a.Ttl == b.Ttl,
        (SetData a, SetData b) => a.Path == b.Path && Same(a.Data, b.Data) && a.Version == b.Version,
        (Multi a, Multi b) => a.Parts.Count == b.Parts.Count && a.Parts.Zip(b.Parts).All(pair => pair.First.IsSame(pair.Second)),
        _ => Equals(other),
    };

    private static bool Same(byte[]? a, byte[]? b) => (a is null) == (b is null) && a.AsSpan().SequenceEqual(b);

    /// <summary>Returns the opcode and path, for use in violation messages.</summary>
    public sealed override string ToString() => this switch
    {
        Multi multi => $"Multi[{string.Join("; ", multi.Parts)}]",
        MultiRead reads => $"MultiRead[{string.Join("; ", reads.Parts)}]",
        _ => Path.Length > 0 ? $"{Op} {Path}" : Op.ToString(),
    };
}
