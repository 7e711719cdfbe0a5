namespace Quorate.Kernel.Primitives;

/// <summary>
/// Measures CPU work without a clock, as the number of bytes copied, hashed, compared or parsed (docs/design/limits.md#work).
/// </summary>
/// <remarks>
/// The count differs between members. A member may use it to defer work or close a connection, but it must never affect the result of
/// applying a log entry, or replicas would diverge.
/// </remarks>
internal sealed class WorkMeter
{
    /// <summary>The work charged for visiting an item: one cache line.</summary>
    public const int ItemBytes = 64;

    /// <summary>The total work counted so far, in bytes.</summary>
    public long Bytes { get; private set; }

    public void Touch(long bytes) => Bytes += bytes;

    /// <summary>Charges the fixed cost of visiting one item, plus the given number of bytes.</summary>
    public void Visit(long bytes = 0) => Bytes += ItemBytes + bytes;
}
