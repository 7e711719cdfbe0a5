using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>The body of the message that tells a member that its disk was rolled back to an older copy.</summary>
/// <param name="DiskId">
/// The id of the rolled-back disk. A replacement server with the same server id but a new disk ignores the notice.
/// </param>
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
