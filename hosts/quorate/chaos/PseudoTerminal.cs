using Microsoft.Win32.SafeHandles;

namespace Quorate.Cli.Chaos;

/// <summary>A pseudo-terminal that captures a program's output. With a pipe, most programs would buffer their lines.</summary>
internal sealed partial class PseudoTerminal : IDisposable
{
    private const int ReadAndWrite = 2, NotControlling = 0x100, NonBlocking = 0x800, CloseOnExec = 0x80000;
    private const int LineBytesMax = 16 << 10;

    /// <summary>Bounds the reads per drain, so that a program that prints continuously cannot monopolize the reader.</summary>
    private const int ReadsMax = 64;

    private readonly SafeFileHandle _master;
    private readonly byte[] _buffer = new byte[4096];
    private readonly List<byte> _line = [];

    /// <exception cref="IOException">No pseudo-terminal could be allocated.</exception>
    public PseudoTerminal()
    {
        _master = OpenOrThrow("/dev/ptmx\0"u8, NonBlocking);
        if (Unlock(_master) != 0 || NameOf(_master, _buffer, (nuint)_buffer.Length) != 0)
            throw new IOException("Cannot set up a pseudo-terminal. Mount /dev/pts.");
        Device = OpenOrThrow(_buffer, 0);
    }

    /// <summary>The slave device, which the program uses.</summary>
    public SafeFileHandle Device { get; }

    /// <summary>
    /// Passes each complete line of pending output to <paramref name="take"/>, without ANSI escape sequences. Returns false if it stopped
    /// at the read limit, so more output may be pending.
    /// </summary>
    public bool Drain(Action<string> take)
    {
        for (var reads = 0; reads < ReadsMax; reads++)
        {
            var count = (int)Read(_master, _buffer, _buffer.Length);
            if (count <= 0)
                return true;
            foreach (var next in _buffer.AsSpan(0, count))
                if (next is (byte)'\n' or (byte)'\r')
                    EndLine(take);
                else if (_line.Count < LineBytesMax)
                    _line.Add(next);
        }
        return false;
    }

    public void Dispose()
    {
        Device.Dispose();
        _master.Dispose();
    }

    private static SafeFileHandle OpenOrThrow(ReadOnlySpan<byte> path, int flags) =>
        Open(path, flags | ReadAndWrite | NotControlling | CloseOnExec) is >= 0 and var descriptor
            ? new(descriptor, ownsHandle: true)
            : throw new IOException($"Cannot open a pseudo-terminal: {Marshal.GetLastPInvokeErrorMessage()}. Check /dev/ptmx.");

    private void EndLine(Action<string> take)
    {
        if (_line.Count > 0)
            take(EscapeSequence().Replace(Encoding.UTF8.GetString(CollectionsMarshal.AsSpan(_line)), ""));
        _line.Clear();
    }

    [GeneratedRegex(@"\e(\[[0-?]*[ -/]*[@-~]|[=>])")]
    private static partial Regex EscapeSequence();

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true)]
    private static partial int Open(ReadOnlySpan<byte> path, int flags);

    [LibraryImport("libc", EntryPoint = "unlockpt")]
    private static partial int Unlock(SafeFileHandle master);

    [LibraryImport("libc", EntryPoint = "ptsname_r")]
    private static partial int NameOf(SafeFileHandle master, Span<byte> name, nuint length);

    [LibraryImport("libc", EntryPoint = "read")]
    private static partial nint Read(SafeFileHandle master, Span<byte> bytes, nint count);
}
