namespace Quorate;

/// <summary>A reply of the server, as passed to a <see cref="ReplyReader{T}"/>. Valid only during that call.</summary>
internal readonly ref struct ServerReply
{
    public required ErrorCode Error { get; init; }
    public required ReadOnlySpan<byte> Body { get; init; }

    /// <summary>The length of the chroot, which readers remove from paths.</summary>
    public required int ChrootBytes { get; init; }
}

/// <summary>Converts a reply to the caller's result. A reply that cannot be decoded sets <see cref="JuteReader.Failed"/>.</summary>
internal delegate T ReplyReader<out T>(in ServerReply answer, ref JuteReader reader);
