namespace Quorate.Kernel.Primitives;

/// <summary>A count of work in bytes touched: copied, hashed, compared or parsed (docs/design/limits.md#work).</summary>
/// <remarks>
/// The count is local to a member. It may delay work or close a connection, but never affects the result of applying an entry.
/// </remarks>
internal sealed class WorkMeter
{
    /// <summary>The work charged for visiting an item: one cache line.</summary>
    public const int ItemBytes = 64;

    /// <summary>The work so far.</summary>
    public long Bytes { get; private set; }

    public void Touch(long bytes) => Bytes += bytes;

    /// <summary>Counts a visit to an item, and the bytes of it that were touched.</summary>
    public void Visit(long bytes = 0) => Bytes += ItemBytes + bytes;
}
