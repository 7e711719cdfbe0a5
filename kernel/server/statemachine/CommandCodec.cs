namespace Quorate.Kernel.StateMachine;

/// <summary>
/// The encoding of a <see cref="Command"/> in the log: a fixed header, the identities, the body, and the leader's decision. Little-endian.
/// </summary>
/// <remarks>
/// Offsets: 0 kind · 1 origin · 2 replicated settings (2) · 4 op (4) · 8 session (8) · 16 attachment (4) · 20 length of identities (4) · 24
/// sequence (8) · 32 disk id (8) · 40 starts (4) · 44 length of the decision (4) · 48 ticket (8) · 56 identities · body · decision. Every
/// byte is written.
/// </remarks>
internal static class CommandCodec
{
    public const int HeaderLength = 56;

    /// <summary>Returns the length of the encoded command in bytes.</summary>
    public static int Length(in Command command) =>
        HeaderLength + command.Identities.Length + command.Body.Length + command.ReconfigDecision.Length;

    /// <summary>Encodes a command with the leader's replicated settings.</summary>
    /// <param name="bytes">Receives the command; exactly <see cref="Length"/> bytes long.</param>
    /// <param name="command">The command; its own replicated settings are ignored.</param>
    /// <param name="settings">The leader's settings.</param>
    /// <param name="ticket">The ticket; the command's own is ignored.</param>
    public static void Write(Span<byte> bytes, in Command command, ReplicatedSettings settings, ulong ticket = 0)
    {
        Invariant.Holds(bytes.Length == Length(command));
        bytes[0] = (byte)command.Kind;
        bytes[1] = command.Origin.Value;
        BinaryPrimitives.WriteUInt16LittleEndian(bytes[2..], (ushort)settings);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[4..], (int)command.Op);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[8..], command.Session.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[16..], command.Attachment);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[20..], command.Identities.Length);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[24..], command.Sequence);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[32..], command.Incarnation.DiskId);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[40..], command.Incarnation.Starts);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[44..], command.ReconfigDecision.Length);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[48..], ticket);
        command.Identities.CopyTo(bytes[HeaderLength..]);
        command.Body.CopyTo(bytes[(HeaderLength + command.Identities.Length)..]);
        command.ReconfigDecision.CopyTo(bytes[^command.ReconfigDecision.Length..]);
    }

    /// <summary>Writes the leader's replicated settings into an encoded command.</summary>
    public static void Stamp(Span<byte> bytes, ReplicatedSettings settings) =>
        BinaryPrimitives.WriteUInt16LittleEndian(bytes[2..], (ushort)settings);

    /// <summary>
    /// Copies an encoded command and appends the leader's reconfig decision. The length of <paramref name="bytes"/> must be the sum of
    /// their lengths.
    /// </summary>
    public static void AddDecision(Span<byte> bytes, ReadOnlySpan<byte> command, ReadOnlySpan<byte> decision)
    {
        command.CopyTo(bytes);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[44..], decision.Length);
        decision.CopyTo(bytes[command.Length..]);
    }

    /// <summary>Returns a copy of an encoded command without the reconfig decision that a leader may have appended.</summary>
    public static byte[] WithoutDecision(ReadOnlySpan<byte> bytes)
    {
        var command = bytes[..^BinaryPrimitives.ReadInt32LittleEndian(bytes[44..])].ToArray();
        BinaryPrimitives.WriteInt32LittleEndian(command.AsSpan(44), 0);
        return command;
    }

    /// <summary>Copies only a command's header, dropping its identities and body. The command must have no reconfig decision.</summary>
    public static void WriteWithoutRecord(Span<byte> header, ReadOnlySpan<byte> command)
    {
        command[..HeaderLength].CopyTo(header);
        BinaryPrimitives.WriteInt32LittleEndian(header[20..], 0);
    }

    /// <summary>Whether the bytes hold a complete command header whose length fields are in bounds, so that <c>Read</c> is safe.</summary>
    public static bool IsWhole(ReadOnlySpan<byte> bytes) =>
        bytes.Length >= HeaderLength
        && (ulong)BinaryPrimitives.ReadUInt32LittleEndian(bytes[20..]) + BinaryPrimitives.ReadUInt32LittleEndian(bytes[44..])
            <= (ulong)(bytes.Length - HeaderLength);

    /// <summary>
    /// Decodes a command written by <see cref="Write"/>. It trusts the length fields, so the bytes must already be verified.
    /// </summary>
    public static Command Read(ReadOnlySpan<byte> bytes)
    {
        var identities = BinaryPrimitives.ReadInt32LittleEndian(bytes[20..]);
        var decision = BinaryPrimitives.ReadInt32LittleEndian(bytes[44..]);
        return new()
        {
            Kind = (CommandKind)bytes[0],
            Origin = new(bytes[1]),
            ReplicatedSettings = (ReplicatedSettings)BinaryPrimitives.ReadUInt16LittleEndian(bytes[2..]),
            Op = (OpCode)BinaryPrimitives.ReadInt32LittleEndian(bytes[4..]),
            Session = new(BinaryPrimitives.ReadInt64LittleEndian(bytes[8..])),
            Attachment = BinaryPrimitives.ReadUInt32LittleEndian(bytes[16..]),
            Sequence = BinaryPrimitives.ReadUInt64LittleEndian(bytes[24..]),
            Incarnation = new(BinaryPrimitives.ReadUInt64LittleEndian(bytes[32..]), BinaryPrimitives.ReadUInt32LittleEndian(bytes[40..])),
            Ticket = BinaryPrimitives.ReadUInt64LittleEndian(bytes[48..]),
            Identities = bytes.Slice(HeaderLength, identities),
            Body = bytes[(HeaderLength + identities)..^decision],
            ReconfigDecision = bytes[^decision..],
        };
    }
}
