using System.Text.Unicode;
using Quorate.Cli.Jobs;

namespace Quorate.Cli;

/// <summary>
/// Detects command-line arguments and input lines that .NET silently altered because they contain bytes that it cannot decode.
/// </summary>
/// <remarks>A command must not store such text, or use it as a password or a file name.</remarks>
internal static class InputText
{
    public const string Advice = "Convert the text to UTF-8, for example with iconv. To store binary data in a znode, use --file.";

    /// <summary>
    /// The character that .NET substitutes for undecodable bytes. Valid input can also contain it, so it does not prove corruption.
    /// </summary>
    public const char Replacement = '\ufffd';

    /// <summary>Replaces undecodable bytes in standard input. It is a Unicode noncharacter, so valid text never contains it.</summary>
    private const string Mark = "\uffff";

    /// <summary>Returns the index of the first argument of this process that was not UTF-8; null if there is none.</summary>
    /// <param name="arguments">All arguments.</param>
    /// <param name="count">How many of the leading arguments to examine.</param>
    public static int? FindCorrupt(string[] arguments, int count)
    {
        for (var index = 0; index < count; index++)
            if (arguments[index].Contains(Replacement, StringComparison.Ordinal) && !IsIntact(arguments, index))
                return index;
        return null;
    }

    /// <summary>
    /// Opens standard input, and decodes invalid bytes to a marker that <see cref="IsCorrupt"/> detects. A script is UTF-8, unless a byte
    /// order mark says otherwise.
    /// </summary>
    public static TextReader OpenStandardInput()
    {
        if (Console.IsInputRedirected)
            return new StreamReader(Console.OpenStandardInput(), Marking(Encoding.UTF8));
        if (!OperatingSystem.IsWindows())   // on Windows, the encoding is a console setting that would outlive this process
            Console.InputEncoding = Marking(Console.InputEncoding);
        return Console.In;

        static Encoding Marking(Encoding encoding) =>
            Encoding.GetEncoding(encoding.CodePage, EncoderFallback.ReplacementFallback, new DecoderReplacementFallback(Mark));
    }

    /// <summary>Returns whether the given word from standard input contained bytes that could not be decoded.</summary>
    public static bool IsCorrupt(string word) => word.Contains(Mark, StringComparison.Ordinal);

    /// <summary>
    /// Returns whether the user really passed the U+FFFD in an argument, as opposed to .NET substituting it for invalid bytes. Windows
    /// never substitutes, and on Linux /proc has the raw bytes. On other systems there is no way to tell, so the result is false.
    /// </summary>
    private static bool IsIntact(string[] arguments, int index) => OperatingSystem.IsWindows()
        || (File.Exists("/proc/self/cmdline") && Utf8.IsValid(Encoding.Latin1.GetBytes(UnixProcess.RawArguments(arguments)[index])));
}
