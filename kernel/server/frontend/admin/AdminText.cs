namespace Quorate.Kernel.Frontend;

/// <summary>A writer for the plain text of four-letter words: UTF-8, "\n" at line ends, numbers as ZooKeeper prints them.</summary>
internal readonly struct AdminText(Arena arena)
{
    private const int ValueBytesMax = 40;
    private const long LastMillisecond = 253402300799999;   // the end of the year 9999, the limit of DateTime

    /// <summary>Called with the exceeded limit when a listing is truncated.</summary>
    public Action<StateMachine.ExceededLimit>? Cut { get; init; }

    public AdminText Add(ReadOnlySpan<byte> utf8)
    {
        arena.Append(utf8);
        return this;
    }

    public AdminText Add(string text)
    {
        Encoding.UTF8.GetBytes(text, arena[arena.Reserve(Encoding.UTF8.GetByteCount(text))]);
        return this;
    }

    /// <summary>Appends a decimal number.</summary>
    public AdminText Add(long value) => Formatted(value, default);

    /// <inheritdoc cref="Add(long)"/>
    public AdminText Add(UInt128 value) => Formatted(value, default);

    /// <summary>Appends a hexadecimal number without a prefix.</summary>
    public AdminText Hex(long value) => Formatted(value, "x");

    /// <summary>Appends a number given in ten-thousandths, with one to four decimals.</summary>
    public AdminText Decimal(long tenThousandths) => Formatted(tenThousandths / 10_000m, "0.0###");

    /// <summary>Appends a duration in whole milliseconds.</summary>
    public AdminText Milliseconds(TimeSpan duration) => Add(duration.Ticks / TimeSpan.TicksPerMillisecond);

    /// <summary>Appends a duration in milliseconds, with one to four decimals.</summary>
    public AdminText ExactMilliseconds(TimeSpan duration) => Decimal(duration.Ticks);   // a tick is a ten-thousandth of a millisecond

    /// <summary>Appends a time in the form Sun Nov 22 16:14:45 UTC 2026.</summary>
    public AdminText Date(WallTime time) =>
        Formatted(DateTime.UnixEpoch.AddMilliseconds(Math.Clamp(time.Milliseconds, 0, LastMillisecond)), "ddd MMM dd HH:mm:ss 'UTC' yyyy");

    public AdminText Line() => Add("\n"u8);

    private AdminText Formatted<T>(T value, string? format) where T : IUtf8SpanFormattable
    {
        Span<byte> digits = stackalloc byte[ValueBytesMax];
        var fits = value.TryFormat(digits, out var written, format, System.Globalization.CultureInfo.InvariantCulture);
        Invariant.Holds(fits);
        return Add(digits[..written]);
    }
}
