using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>The body of a notice to a member whose disk is an older copy.</summary>
/// <param name="DiskId">The disk id of the member. Another server with an empty disk may have its id now.</param>
/// <param name="Acknowledged">The last committed entry that the member is known to have flushed, with its proof.</param>
internal readonly record struct OutdatedNotice(ulong DiskId, AcknowledgedEntry Acknowledged)
{
    public const int Bytes = sizeof(ulong) + AcknowledgedEntry.Bytes;

    public void Write(Span<byte> body)
    {
        var fields = new FieldWriter(body);
        fields.ULong(DiskId);
        Acknowledged.Write(ref fields);
    }

    public static OutdatedNotice Read(ReadOnlySpan<byte> body)
    {
        var fields = new FieldReader(body);
        return new(fields.ULong(), AcknowledgedEntry.Read(ref fields));
    }
}
