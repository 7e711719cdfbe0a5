using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>The body of a repair request from a member that lost entries.</summary>
/// <param name="Last">The end of its log.</param>
/// <param name="Target">Its repair target: the last entry that it may have acknowledged.</param>
internal readonly record struct RepairRequest(LogPosition Last, LogPosition Target)
{
    public const int Bytes = 40;

    public void Write(Span<byte> body)
    {
        var fields = new FieldWriter(body);
        fields.Position(Last);
        fields.Position(Target);
    }

    public static RepairRequest Read(ReadOnlySpan<byte> body)
    {
        var fields = new FieldReader(body);
        return new(fields.Position(), fields.Position());
    }
}
