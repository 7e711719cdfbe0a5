namespace Quorate;

/// <summary>Reads input up to a size limit, because it may be a pipe or an endless device.</summary>
internal static class BoundedInput
{
    private const int BytesMax = 64 << 20;

    /// <summary>Reads a stream to its end, and closes it.</summary>
    /// <exception cref="IOException">It has more than 64 MiB.</exception>
    public static byte[] ReadBytes(Stream input)
    {
        using var source = input;
        using var all = new MemoryStream();
        var buffer = new byte[1 << 16];
        while (source.Read(buffer) is > 0 and var count)
            all.Write(all.Length + count <= BytesMax ? buffer.AsSpan(0, count) : throw new IOException("It is larger than 64 MiB."));
        return all.ToArray();
    }

    /// <inheritdoc cref="ReadBytes"/>
    public static string ReadText(Stream input)
    {
        using var reader = new StreamReader(new MemoryStream(ReadBytes(input)));
        return reader.ReadToEnd();
    }
}
