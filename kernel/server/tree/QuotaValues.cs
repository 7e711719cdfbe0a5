using System.Buffers.Text;

namespace Quorate.Kernel.Trees;

/// <summary>The numbers in the text of a quota's limits or stats; −1 for missing ones (docs/semantics.md#quotas).</summary>
/// <param name="Count">The soft limit of znodes, or their number.</param>
/// <param name="Bytes">The soft limit of data bytes, or their number.</param>
/// <param name="CountHardLimit">The hard limit of znodes.</param>
/// <param name="ByteHardLimit">The hard limit of data bytes.</param>
internal readonly record struct QuotaValues(long Count, long Bytes, long CountHardLimit, long ByteHardLimit)
{
    /// <summary>The maximum length of the text that <see cref="WriteStats"/> writes.</summary>
    public const int StatsLengthMax = 2 * 20 + 13;

    /// <summary>
    /// Reads <c>key=value</c> pairs between commas and semicolons. A second "=" ends a value; a value that is not a number becomes −1.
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

    /// <summary>Writes stats as text.</summary>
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
