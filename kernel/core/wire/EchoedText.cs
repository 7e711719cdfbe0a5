namespace Quorate.Kernel.Wire;

/// <summary>Writes unvalidated client strings that the server echoes back, with the same bytes that ZooKeeper would send.</summary>
/// <remarks>
/// ZooKeeper decodes a string and then encodes each UTF-16 code unit separately. So a character outside the Basic Multilingual Plane
/// becomes two three-byte sequences, and malformed bytes become U+FFFD. Valid znode paths contain neither, so they do not need this class.
/// </remarks>
internal static class EchoedText
{
    private const byte FirstOfFour = 0xF0;

    /// <summary>Writes the string with its length prefix. Null stays null.</summary>
    public static void Write(JuteWriter writer, ReadOnlySpan<byte> text, bool isNull)
    {
        if (isNull || IsPlain(text))
        {
            writer.Buffer(text, isNull);
            return;
        }
        var length = writer.Gap();
        while (!text.IsEmpty)
        {
            Rune.DecodeFromUtf8(text, out var rune, out var consumed);   // returns U+FFFD for malformed bytes
            WriteRune(writer, rune);
            text = text[consumed..];
        }
        writer.Patch(length, writer.Position - length - sizeof(int));
    }

    private static bool IsPlain(ReadOnlySpan<byte> text) =>
        text.IndexOfAnyInRange(FirstOfFour, byte.MaxValue) < 0 && System.Text.Unicode.Utf8.IsValid(text);

    private static void WriteRune(JuteWriter writer, Rune rune)
    {
        Span<char> units = stackalloc char[2];
        Span<byte> bytes = stackalloc byte[4];
        if (rune.IsBmp)
        {
            writer.Raw(bytes[..rune.EncodeToUtf8(bytes)]);
            return;
        }
        foreach (var unit in units[..rune.EncodeToUtf16(units)])
        {
            writer.Byte((byte)(0xE0 | (unit >> 12)));
            writer.Byte((byte)(0x80 | ((unit >> 6) & 0x3F)));
            writer.Byte((byte)(0x80 | (unit & 0x3F)));
        }
    }
}
