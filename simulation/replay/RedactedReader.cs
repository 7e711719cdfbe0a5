using System.IO.Compression;

namespace Quorate.Simulation.Incidents;

/// <summary>Reads what <see cref="RedactedWriter"/> has written.</summary>
internal static class RedactedReader
{
    private const int LineCharsMax = 4096;

    /// <summary>Returns the member of a copy.</summary>
    /// <exception cref="InvalidDataException">The file is damaged, or has another format.</exception>
    public static ServerId MemberOf(string path) => Read(path, story: null);

    /// <summary>Adds all events of a copy to a story.</summary>
    /// <exception cref="InvalidDataException">The file is damaged or incomplete, or has another format.</exception>
    public static void Tell(string path, MemberTimeline story) => Read(path, story);

    private static ServerId Read(string path, MemberTimeline? story)
    {
        using var text = new StreamReader(new GZipStream(File.OpenRead(path), CompressionMode.Decompress));
        try
        {
            if (ReadLine(text) is not { } title || !title.StartsWith(RedactedWriter.Title, StringComparison.Ordinal))
                throw new InvalidDataException("Its format is unknown.");
            if (story is not null)
                ReadEvents(text, story);
            return new(byte.Parse(title.AsSpan(RedactedWriter.Title.Length), CultureInfo.InvariantCulture));
        }
        catch (Exception e) when (e is InvalidDataException or FormatException or OverflowException or ArgumentException)
        {
            throw new InvalidDataException($"{path} cannot be read: {e.Message} Copy it again, and use the version that made it.", e);
        }
    }

    private static void ReadEvents(StreamReader text, MemberTimeline story)
    {
        while (ReadLine(text)?.Split(' ') is [var kind, .. var numbers])
            story.Add(
                Enum.Parse<MemberEvent>(kind),
                Array.ConvertAll(numbers, static number => long.Parse(number, CultureInfo.InvariantCulture)));
        if (story.Result is null)
            throw new InvalidDataException("Its end is missing.");
    }

    /// <summary>A small forged file can unpack to a line of gigabytes.</summary>
    private static string? ReadLine(StreamReader text)
    {
        var line = new StringBuilder();
        while (text.Read() is >= 0 and not '\n' and var next)
            if (line.Append((char)next).Length > LineCharsMax)
                throw new InvalidDataException("A line is too long.");
        return line.Length == 0 && text.EndOfStream ? null : line.ToString();
    }
}
