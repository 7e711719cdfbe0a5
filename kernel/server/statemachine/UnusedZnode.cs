namespace Quorate.Kernel.StateMachine;

/// <summary>The body of <see cref="CommandKind.DeleteUnused"/>: the czxid in 8 bytes, little-endian, and then the path.</summary>
/// <param name="czxid">The zxid that created the znode. It distinguishes the znode from a later one with the same path.</param>
/// <param name="path">The path, in UTF-8.</param>
internal readonly ref struct UnusedZnode(Zxid czxid, ReadOnlySpan<byte> path)
{
    public const int HeaderLength = sizeof(long);

    public Zxid Czxid { get; } = czxid;

    public ReadOnlySpan<byte> Path { get; } = path;

    public static UnusedZnode Read(ReadOnlySpan<byte> body) => new(new(BinaryPrimitives.ReadInt64LittleEndian(body)), body[HeaderLength..]);

    public void Write(Arena body)
    {
        Span<byte> header = stackalloc byte[HeaderLength];
        BinaryPrimitives.WriteInt64LittleEndian(header, Czxid.Value);
        body.Append(header);
        body.Append(Path);
    }
}
