using System.Text.Unicode;
using Quorate.Cli.Jobs;

namespace Quorate.Cli;

/// <summary>The detection of arguments and lines in which .NET has replaced bytes that it cannot decode.</summary>
/// <remarks>A command must not store such text, or use it as a password or a file name.</remarks>
internal static class InputText
{
    public const string Advice = "Convert the text to UTF-8, for example with iconv. To store binary data in a znode, use --file.";

    /// <summary>What .NET puts in the place of such bytes. Correct text can contain this character too.</summary>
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

    /// <summary>Prepares the standard input for <see cref="IsCorrupt"/>. Call it before the first read.</summary>
    public static void MarkCorruption()
    {
        if (OperatingSystem.IsWindows())
            return;   // on Windows, the encoding is a console setting that would outlive this process
        Console.InputEncoding = Encoding.GetEncoding(
            Console.InputEncoding.CodePage, EncoderFallback.ReplacementFallback, new DecoderReplacementFallback(Mark));
    }

    /// <summary>Returns whether a word from the standard input had bytes that its encoding does not allow.</summary>
    public static bool IsCorrupt(string word) => word.Contains(Mark, StringComparison.Ordinal);

    /// <summary>
    /// Returns whether an argument's U+FFFD was in the original input. Windows passes arguments without decoding, and Linux has the raw
    /// bytes in /proc. Other systems cannot tell, so the result is false.
    /// </summary>
    private static bool IsIntact(string[] arguments, int index) => OperatingSystem.IsWindows()
        || (File.Exists("/proc/self/cmdline") && Utf8.IsValid(Encoding.Latin1.GetBytes(UnixProcess.RawArguments(arguments)[index])));
}
