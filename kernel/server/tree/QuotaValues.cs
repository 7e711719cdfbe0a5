using System.Buffers.Text;

namespace Quorate.Kernel.Trees;

/// <summary>
/// The values parsed from a quota's zookeeper_limits or zookeeper_stats znode. A missing value is −1 (docs/semantics.md#quotas).
/// </summary>
/// <param name="Count">The soft limit on the znode count or, in stats, the current count.</param>
/// <param name="Bytes">The soft limit on data bytes or, in stats, the current size.</param>
/// <param name="CountHardLimit">The hard limit of znodes.</param>
/// <param name="ByteHardLimit">The hard limit of data bytes.</param>
internal readonly record struct QuotaValues(long Count, long Bytes, long CountHardLimit, long ByteHardLimit)
{
    /// <summary>The maximum length of the text that <see cref="WriteStats"/> writes.</summary>
    public const int StatsLengthMax = 2 * 20 + 13;

    /// <summary>
    /// Parses <c>key=value</c> pairs separated by commas or semicolons. Anything from a pair's second "=" on is ignored, and a non-numeric
    /// value becomes −1.
    /// </summary>
    public static QuotaValues Parse(ReadOnlySpan<byte> text)
    {
        var values = new QuotaValues(-1, -1, -1, -1);
        foreach (var range in text.SplitAny(",;"u8))
        {
            var pair = text[range];
            var equals = pair.IndexOf((byte)'=');
            if (equals < 0)
                continue;
            var key = pair[..equals];
            var value = ValueOf(pair[(equals + 1)..]);
            if (key.SequenceEqual("count"u8))
                values = values with { Count = value };
            else if (key.SequenceEqual("bytes"u8))
                values = values with { Bytes = value };
            else if (key.SequenceEqual("countHardLimit"u8))
                values = values with { CountHardLimit = value };
            else if (key.SequenceEqual("byteHardLimit"u8))
                values = values with { ByteHardLimit = value };
        }
        return values;
    }

    /// <summary>Formats quota usage as "count=N,bytes=M", the content of a zookeeper_stats znode.</summary>
    /// <returns>The length of the text.</returns>
    public static int WriteStats(Span<byte> text, long count, long bytes)
    {
        "count="u8.CopyTo(text);
        var length = 6;
        Invariant.Holds(Utf8Formatter.TryFormat(count, text[length..], out var digits));
        length += digits;
        ",bytes="u8.CopyTo(text[length..]);
        length += 7;
        Invariant.Holds(Utf8Formatter.TryFormat(bytes, text[length..], out digits));
        return length + digits;
    }

    private static long ValueOf(ReadOnlySpan<byte> text)
    {
        var end = text.IndexOf((byte)'=');
        if (end >= 0)
            text = text[..end];
        return Utf8Parser.TryParse(text, out long value, out var length) && length == text.Length ? value : -1;
    }
}
