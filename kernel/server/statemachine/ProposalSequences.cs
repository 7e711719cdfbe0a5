namespace Quorate.Kernel.StateMachine;

/// <summary>
/// Tracks the next expected sequence number of each member's proposals to create and attach sessions
/// (docs/design/proposals.md#member-proposals). Such a proposal may reach the log twice when the leader changes. The second copy is
/// skipped, because its number has already been used.
/// </summary>
internal sealed partial class ProposalSequences
{
    public const int RecordLength = 24;

    private readonly (Incarnation Incarnation, ulong Next)[] _members = new (Incarnation, ulong)[byte.MaxValue + 1];

    public Digest Digest { get; private set; }

    /// <summary>
    /// Compares a proposal's sequence number with the one expected from the given member, and advances the expected number if they match.
    /// </summary>
    public ApplyStatus AdvanceIfNext(ServerId member, Incarnation incarnation, ulong number)
    {
        var (known, next) = _members[member.Value];
        if (incarnation.DiskId == known.DiskId && incarnation.Starts < known.Starts)
            return ApplyStatus.Duplicate;
        if (incarnation != known)
            next = 1;
        if (number != next)
            return number < next ? ApplyStatus.Duplicate : ApplyStatus.Gap;
        Set(member, incarnation, next + 1);
        return ApplyStatus.Applied;
    }

    /// <summary>
    /// Returns the start count of the member's latest incarnation that has had a proposal applied. Returns 0 if there is none, or if that
    /// incarnation had a different disk id.
    /// </summary>
    public uint LastStartOf(ServerId member, ulong diskId)
    {
        var known = _members[member.Value].Incarnation;
        return known.DiskId == diskId ? known.Starts : 0;
    }

    /// <summary>The number of members that have proposed anything.</summary>
    public int Count
    {
        get
        {
            var count = 0;
            foreach (var member in _members)
                count += member.Next > 0 ? 1 : 0;
            return count;
        }
    }

    /// <summary>
    /// Writes the snapshot record of the next member that has made a proposal, searching upward from the id <paramref name="member"/>.
    /// Returns the id to pass to the next call.
    /// </summary>
    public int WriteNext(int member, Span<byte> record)
    {
        Invariant.Holds(record.Length >= RecordLength);
        while (_members[member].Next == 0)
            member++;
        Encode(new((byte)member), _members[member], record);
        return member + 1;
    }

    public void Load(ReadOnlySpan<byte> record) => Set(
        new(record[0]),
        new(BinaryPrimitives.ReadUInt64LittleEndian(record[8..]), BinaryPrimitives.ReadUInt32LittleEndian(record[4..])),
        BinaryPrimitives.ReadUInt64LittleEndian(record[16..]));

    private void Set(ServerId member, Incarnation incarnation, ulong next)
    {
        ref var entry = ref _members[member.Value];
        Digest -= Contribution(member, entry);
        entry = (incarnation, next);
        Digest += Contribution(member, entry);
    }

    private static Digest Contribution(ServerId member, in (Incarnation Incarnation, ulong Next) entry)
    {
        if (entry.Next == 0)
            return Digest.Empty;
        Span<byte> record = stackalloc byte[RecordLength];
        Encode(member, entry, record);
        return Digest.Of(record, salt: 0x3E3BE5);
    }

    private static void Encode(ServerId member, in (Incarnation Incarnation, ulong Next) entry, Span<byte> record)
    {
        record[..4].Clear();
        record[0] = member.Value;
        BinaryPrimitives.WriteUInt32LittleEndian(record[4..], entry.Incarnation.Starts);
        BinaryPrimitives.WriteUInt64LittleEndian(record[8..], entry.Incarnation.DiskId);
        BinaryPrimitives.WriteUInt64LittleEndian(record[16..], entry.Next);
    }
}
