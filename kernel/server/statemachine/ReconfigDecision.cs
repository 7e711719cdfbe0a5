namespace Quorate.Kernel.StateMachine;

/// <summary>
/// The leader's decision on the membership, made when it appended the entry. It depends on the linked members and on settings, which the
/// machine must not know (docs/design.md#settings-in-the-log). It is an error, or the new membership and the text of the configuration.
/// </summary>
/// <remarks>
/// The decision contains the id of its ensemble, because a state may become the initial state of another one (restored from a backup),
/// where the membership is not valid.
/// <para>
/// Encoded, little-endian: error (4), ensemble (8), length of the text (4; −1 for none), the text, the membership in consensus's encoding.
/// </para>
/// </remarks>
internal readonly ref struct ReconfigDecision
{
    private const int HeaderLength = sizeof(int) + sizeof(ulong) + sizeof(int);

    public required ErrorCode Error { get; init; }

    /// <summary>The ensemble that has this membership.</summary>
    public ulong Ensemble { get; init; }

    /// <summary>Whether the configuration changes to <see cref="Text"/>.</summary>
    public bool Publishes { get; init; }

    /// <summary>The lines of the configuration, without its version.</summary>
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

    /// <summary>Whether bytes from another member have the layout of a decision. The membership in it is not checked.</summary>
    public static bool IsWhole(ReadOnlySpan<byte> bytes) =>
        bytes.Length >= HeaderLength
        && BinaryPrimitives.ReadInt32LittleEndian(bytes[(sizeof(int) + sizeof(ulong))..]) <= bytes.Length - HeaderLength;

    /// <summary>Decodes a decision written by <see cref="Encode"/>. The bytes come from a record whose checksum was right.</summary>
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
