using System.Text;
using Quorate.Hosts.Tcp;

namespace Quorate.Cli;

/// <summary>The standard output and error streams. All text that a command writes to <see cref="Console"/> is escaped.</summary>
/// <remarks>WriteLine writes exactly one line, so that a name or a message cannot forge another. Write keeps line breaks.</remarks>
internal static class Terminal
{
    /// <summary>Begins to escape. Call this first.</summary>
    public static void EscapeOutput()
    {
        Console.SetOut(new EscapingWriter(WriterOf(Console.OpenStandardOutput())));
        Console.SetError(new EscapingWriter(WriterOf(Console.OpenStandardError())));
    }

    /// <summary>Lets a library draw on the standard output until the result is disposed. The caller escapes what it shows.</summary>
    public static IDisposable Unescaped()
    {
        var scope = new Scope(Console.Out);
        Console.SetOut(WriterOf(Console.OpenStandardOutput()));
        return scope;
    }

    /// <summary>Writes a text whose line breaks are Quorate's own.</summary>
    public static void WriteLines(this TextWriter writer, string text) => writer.Write(text + writer.NewLine);

    private static StreamWriter WriterOf(Stream stream) => new(stream, Console.Error.Encoding) { AutoFlush = true };

    private sealed class Scope(TextWriter escaping) : IDisposable
    {
        public void Dispose() => Console.SetOut(escaping);
    }

    private sealed class EscapingWriter(TextWriter output) : TextWriter
    {
        public override Encoding Encoding => output.Encoding;

        public override void Write(string? value) => output.Write(PrintableText.Escape(value ?? "", keepsLines: true));

        public override void Write(char value) => Write(value.ToString());

        public override void Write(char[] buffer, int index, int count) => Write(new string(buffer, index, count));

        public override void WriteLine() => output.WriteLine();

        public override void WriteLine(string? value) => output.Write(PrintableText.Escape(value ?? "") + NewLine);
    }
}
