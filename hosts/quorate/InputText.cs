using System.Text.Unicode;
using Quorate.Cli.Jobs;

namespace Quorate.Cli;

/// <summary>The detection of arguments and lines in which .NET has replaced bytes that it cannot decode.</summary>
/// <remarks>A command must not store such a text, or take it for a password or the name of a file.</remarks>
internal static class InputText
{
    public const string Advice = "Convert the text to UTF-8, for example with iconv. To store binary data in a znode, use --file.";

    /// <summary>What .NET puts in the place of such bytes. Correct text can contain this character too.</summary>
    public const char Replacement = '\ufffd';

    /// <summary>What takes their place in lines of the standard input. It is a noncharacter, which no correct text contains.</summary>
    private const string Mark = "\uffff";

    /// <summary>Returns the index of the first argument of this process that was not UTF-8; null if there is none.</summary>
    /// <param name="arguments">All arguments.</param>
    /// <param name="count">How many of them to examine, from the first on.</param>
    public static int? FindCorrupt(string[] arguments, int count)
    {
        for (var index = 0; index < count; index++)
            if (arguments[index].Contains(Replacement, StringComparison.Ordinal) && !IsIntact(arguments, index))
                return index;
        return null;
    }

    /// <summary>Prepares the standard input for <see cref="IsCorrupt"/>. Call it before the first read.</summary>
    public static void MarkCorruption()
    {
        if (OperatingSystem.IsWindows())
            return;   // there, the encoding belongs to the console, which outlasts this process
        Console.InputEncoding = Encoding.GetEncoding(
            Console.InputEncoding.CodePage, EncoderFallback.ReplacementFallback, new DecoderReplacementFallback(Mark));
    }

    /// <summary>Returns whether a word from the standard input had bytes that its encoding does not allow.</summary>
    public static bool IsCorrupt(string word) => word.Contains(Mark, StringComparison.Ordinal);

    /// <summary>Windows passes characters, and Linux keeps the bytes. Elsewhere, a replacement counts as corruption.</summary>
    private static bool IsIntact(string[] arguments, int index) => OperatingSystem.IsWindows()
        || (File.Exists("/proc/self/cmdline") && Utf8.IsValid(Encoding.Latin1.GetBytes(UnixProcess.RawArguments(arguments)[index])));
}
