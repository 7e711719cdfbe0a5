namespace Quorate.Kernel.StateMachine;

/// <summary>
/// The result of a membership change, as decided by the leader when it appended the entry: either an error, or the new membership and the
/// text for /zookeeper/config. It is stored in the entry because it depends on the leader's connections and settings, which the
/// deterministic state machine must not read (docs/design.md#settings-in-the-log).
/// </summary>
/// <remarks>
/// The decision includes the cluster id, because a backup may be restored into another cluster, where the membership is not valid.
/// <para>
/// Little-endian layout, with sizes in bytes: error (4), cluster id (8), text length (4; −1 for none), text, encoded membership.
/// </para>
/// </remarks>
internal readonly ref struct ReconfigDecision
{
    private const int HeaderLength = sizeof(int) + sizeof(ulong) + sizeof(int);

    public required ErrorCode Error { get; init; }

    /// <summary>The id of the cluster that the membership belongs to.</summary>
    public ulong Ensemble { get; init; }

    /// <summary>Whether applying the decision writes <see cref="Text"/> to /zookeeper/config.</summary>
    public bool Publishes { get; init; }

    /// <summary>The text for /zookeeper/config, without the final "version=" line.</summary>
    public ReadOnlySpan<byte> Text { get; init; }

    /// <summary>The encoded membership; empty if it does not change.</summary>
    public ReadOnlySpan<byte> Membership { get; init; }

    public byte[] Encode()
    {
        var bytes = new byte[HeaderLength + Text.Length + Membership.Length];
        BinaryPrimitives.WriteInt32LittleEndian(bytes, (int)Error);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(sizeof(int)), Ensemble);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(sizeof(int) + sizeof(ulong)), Publishes ? Text.Length : -1);
        Text.CopyTo(bytes.AsSpan(HeaderLength));
        Membership.CopyTo(bytes.AsSpan(HeaderLength + Text.Length));
        return bytes;
    }

    /// <summary>
    /// Whether the given bytes, received from another member, are long enough to be decoded as a decision. The encoded membership is not
    /// validated.
    /// </summary>
    public static bool IsWhole(ReadOnlySpan<byte> bytes) =>
        bytes.Length >= HeaderLength
        && BinaryPrimitives.ReadInt32LittleEndian(bytes[(sizeof(int) + sizeof(ulong))..]) <= bytes.Length - HeaderLength;

    /// <summary>
    /// Decodes a decision written by <see cref="Encode"/>. It does no validation, because the bytes come from a record whose checksum has
    /// been verified.
    /// </summary>
    public static ReconfigDecision Read(ReadOnlySpan<byte> bytes)
    {
        var text = BinaryPrimitives.ReadInt32LittleEndian(bytes[(sizeof(int) + sizeof(ulong))..]);
        return new()
        {
            Error = (ErrorCode)BinaryPrimitives.ReadInt32LittleEndian(bytes),
            Ensemble = BinaryPrimitives.ReadUInt64LittleEndian(bytes[sizeof(int)..]),
            Publishes = text >= 0,
            Text = bytes.Slice(HeaderLength, Math.Max(text, 0)),
            Membership = bytes[(HeaderLength + Math.Max(text, 0))..],
        };
    }
}
