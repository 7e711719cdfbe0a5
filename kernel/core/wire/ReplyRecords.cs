namespace Quorate.Kernel.Wire;

/// <summary>
/// The body of a reply to a create request, as a view of the frame. Replies to create2, createContainer and createTTL include a Stat.
/// </summary>
internal readonly ref struct CreateReply
{
    /// <summary>The path of the created znode, including its number if it is sequential.</summary>
    public ReadOnlySpan<byte> Path { get; private init; }
    /// <summary>The Stat; all zeros after a plain create.</summary>
    public Stat Stat { get; private init; }

    public static CreateReply Read(scoped ref JuteReader reader, OpCode op) =>
        new() { Path = reader.NonNull(), Stat = op == OpCode.Create ? default : Stat.Read(ref reader) };
}

/// <summary>The body of a reply to getData.</summary>
internal readonly ref struct DataReply
{
    public ReadOnlySpan<byte> Data { get; private init; }
    /// <summary>Whether the data is null rather than empty.</summary>
    public bool DataIsNull { get; private init; }
    public Stat Stat { get; private init; }

    public static DataReply Read(scoped ref JuteReader reader) =>
        new() { Data = reader.Buffer(out var isNull), DataIsNull = isNull, Stat = Stat.Read(ref reader) };
}

/// <summary>The body of a reply to getChildren or getChildren2. Only getChildren2 returns a Stat.</summary>
internal readonly ref struct ChildrenReply
{
    /// <summary>The names of the children, in no particular order.</summary>
    public PathList Children { get; private init; }
    /// <summary>The Stat; all zeros after getChildren.</summary>
    public Stat Stat { get; private init; }

    public static ChildrenReply Read(scoped ref JuteReader reader, OpCode op) =>
        new() { Children = PathList.Read(ref reader), Stat = op == OpCode.GetChildren ? default : Stat.Read(ref reader) };
}

/// <summary>The body of a reply to getACL.</summary>
internal readonly ref struct AclReply
{
    public AclList Acl { get; private init; }
    public Stat Stat { get; private init; }

    public static AclReply Read(scoped ref JuteReader reader) => new() { Acl = AclList.Read(ref reader), Stat = Stat.Read(ref reader) };
}
