using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>The purpose of a <see cref="StateComparison"/>.</summary>
internal enum StateComparisonKind : byte
{
    /// <summary>The leader reports that the receiver's log or state differs from the majority's.</summary>
    Contradicted = 1,
    /// <summary>
    /// Asks for the receiver's log position and state digest, so that the sender can verify a report that its own differ from the
    /// majority's.
    /// </summary>
    Query = 2,
    /// <summary>The response to a query.</summary>
    Response = 3,
}

/// <summary>A member's log position and state digest at an index, exchanged when members contradict each other.</summary>
/// <param name="Kind">The purpose of the frame.</param>
/// <param name="Position">The position in the log; without a term if the sender does not have it in memory.</param>
/// <param name="State">The digest of the state after that entry; null if the sender does not know it.</param>
internal readonly record struct StateComparison(StateComparisonKind Kind, LogPosition Position, Digest? State)
{
    public const int Bytes = 1 + 20 + 1 + 16;

    /// <summary>
    /// Returns whether one of the two members must be corrupt: they have different chained checksums for the same index and term, or
    /// different state digests at the same index. Different terms at the same index are normal in Raft, since an uncommitted entry can be
    /// replaced.
    /// </summary>
    public bool Contradicts(in StateComparison other)
    {
        if (Position.Index != other.Position.Index)
            return false;
        var isSameEntry = Position.Term == other.Position.Term && Position.Term != default;
        if (isSameEntry && Position.Chain != other.Position.Chain)
            return true;
        return State is { } state && other.State is { } otherState && state != otherState;
    }

    public void Write(Span<byte> body)
    {
        var fields = new FieldWriter(body);
        fields.Byte((byte)Kind);
        fields.Position(Position);
        fields.Byte(State is null ? (byte)0 : (byte)1);
        var state = State.GetValueOrDefault();
        fields.ULong((ulong)(state.Value >> 64));
        fields.ULong((ulong)state.Value);
    }

    public static StateComparison Read(ReadOnlySpan<byte> body)
    {
        var fields = new FieldReader(body);
        var (kind, position, isKnown) = ((StateComparisonKind)fields.Byte(), fields.Position(), fields.Byte() != 0);
        var state = new Digest(new UInt128(fields.ULong(), fields.ULong()));
        return new(kind, position, isKnown ? state : null);
    }
}
