namespace Quorate.Cli;

/// <summary>Manages the standard streams. Control characters in all text written to <see cref="Console"/> are escaped.</summary>
/// <remarks>WriteLine also escapes line breaks, so that untrusted text cannot inject extra output lines. Write keeps line breaks.</remarks>
internal static class Terminal
{
    /// <summary>The error message for a failed write to standard output; null if no write has failed.</summary>
    public static string? Failure { get; private set; }

    /// <summary>
    /// Opens /dev/null on any of the descriptors 0 to 2 that is closed. Otherwise the next file or socket would reuse that descriptor and
    /// receive console output.
    /// </summary>
    public static void ReserveStreams()
    {
        while (File.Exists("/dev/null"))
        {
            // Open it read-only, so that writing to a closed standard stream still fails.
            using var filler = File.OpenHandle("/dev/null");
            if (filler.DangerousGetHandle() > 2)
                return;
            filler.SetHandleAsInvalid();
        }
    }

    /// <summary>
    /// Opens the given file, or standard input if the path is null. For /dev/stdin it uses the inherited descriptor, because opening that
    /// path fails if standard input is a socket or another user's pipe.
    /// </summary>
    public static Stream OpenInput(string? path)
    {
        if (path is not null && (FileStatus.Of(path) is { IsRegular: true } || PrivateFiles.DescriptorOf(path) is not "0"))
            return SafePaths.OpenRead(path);
        Block(descriptor: 0);
        return Console.OpenStandardInput();
    }

    /// <summary>
    /// Clears O_NONBLOCK, which programs such as Node.js leave set on a pipe. Otherwise I/O can fail with EAGAIN, which .NET misreports as
    /// "file in use".
    /// </summary>
    public static void Block(int descriptor)
    {
        const int GetFlags = 3, SetFlags = 4, NonBlocking = 0x800;
        if (OperatingSystem.IsLinux() && Jobs.UnixProcess.Control(descriptor, GetFlags, 0) is > 0 and var flags)
            _ = Jobs.UnixProcess.Control(descriptor, SetFlags, flags & ~NonBlocking);
    }

    /// <summary>
    /// Whether a path such as /dev/fd/5 names a descriptor that was not inherited from the parent process. Such a descriptor is either
    /// closed or has FD_CLOEXEC set.
    /// </summary>
    public static bool IsNotInherited(string path) => OperatingSystem.IsLinux()
        && int.TryParse(PrivateFiles.DescriptorOf(path), CultureInfo.InvariantCulture, out var descriptor)
        && Jobs.UnixProcess.Control(descriptor, 1, 0) != 0;   // F_GETFD

    /// <summary>Describes a failed write to the standard output.</summary>
    public static string Describe(Exception failure) =>
        $"Cannot write to standard output: {failure.GetBaseException().Message.TrimEnd('.')}. Check where it is redirected.";

    /// <summary>Makes the console escape control characters. Call this before any output.</summary>
    public static void EscapeOutput()
    {
        Console.SetOut(new EscapingWriter(WriterOf(Console.OpenStandardOutput()), static e => Failure = Describe(e)));
        Console.SetError(new EscapingWriter(WriterOf(Console.OpenStandardError()), failed: null));
    }

    /// <summary>
    /// Turns off escaping on standard output until the result is disposed, so that a terminal UI library can emit control sequences. The
    /// caller must escape untrusted text itself.
    /// </summary>
    public static IDisposable Unescaped()
    {
        var scope = new Scope(Console.Out);
        Console.SetOut(WriterOf(Console.OpenStandardOutput()));
        return scope;
    }

    /// <summary>Writes multi-line text without escaping its line breaks. They must not come from untrusted input.</summary>
    public static void WriteLines(this TextWriter writer, string text) => writer.Write(text + writer.NewLine);

    private static StreamWriter WriterOf(Stream stream) => new(stream, Console.Error.Encoding) { AutoFlush = true };

    private sealed class Scope(TextWriter escaping) : IDisposable
    {
        public void Dispose() => Console.SetOut(escaping);
    }

    /// <summary>
    /// Escapes control characters, and swallows write errors so that broken output does not abort the command's actual work.
    /// </summary>
    private sealed class EscapingWriter(TextWriter output, Action<Exception>? failed) : TextWriter
    {
        public override Encoding Encoding => output.Encoding;

        public override void Write(string? value) => Send(PrintableText.Escape(value ?? "", keepsLines: true));

        public override void Write(char value) => Write(value.ToString());

        public override void Write(char[] buffer, int index, int count) => Write(new string(buffer, index, count));

        public override void WriteLine() => Send(NewLine);

        public override void WriteLine(string? value) => Send(PrintableText.Escape(value ?? "") + NewLine);

        private void Send(string text)
        {
            try
            {
                output.Write(text);
            }
            // .NET throws ArgumentOutOfRangeException when a write exceeds the file size limit (ulimit -f).
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentOutOfRangeException)
            {
                failed?.Invoke(e);
            }
        }
    }
}
