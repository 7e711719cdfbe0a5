using System.IO.Compression;

namespace Quorate.Simulation.Incidents;

/// <summary>Writes the redacted copy of a member's recording. It accepts neither bytes nor text.</summary>
/// <remarks>
/// The copy is text in gzip, so that an operator can read what is about to leave. The first line names the format and the member. Each
/// further line is an event: its kind, and its numbers in decimal.
/// </remarks>
internal sealed class RedactedWriter : IDisposable
{
    /// <summary>The ending of the names of files.</summary>
    public const string Extension = ".redacted.gz";

    /// <summary>The first line, before the id of the member.</summary>
    public const string Title = "quorate redacted recording 1, member ";

    private const int BufferChars = 1 << 16, NumberCharsMax = 20;

    private readonly StreamWriter _text;

    /// <summary>Begins a copy. The writer closes the file.</summary>
    public RedactedWriter(Stream file, ServerId member)
    {
        _text = new(new GZipStream(file, CompressionLevel.Optimal), bufferSize: BufferChars);
        _text.Write($"{Title}{member}\n");
    }

    public void Write(MemberEvent kind, ReadOnlySpan<long> numbers)
    {
        Span<char> digits = stackalloc char[NumberCharsMax];
        _text.Write(Enum.GetName(kind));
        foreach (var number in numbers)
        {
            number.TryFormat(digits, out var length, provider: CultureInfo.InvariantCulture);
            _text.Write(' ');
            _text.Write(digits[..length]);
        }
        _text.Write('\n');
    }

    /// <summary>Completes and closes the file.</summary>
    public void Dispose() => _text.Dispose();
}
