using Microsoft.Win32.SafeHandles;

namespace Quorate.Cli;

/// <summary>A pipe, a device or an open descriptor as the target of a backup. It gets the bytes of a draft that has been checked.</summary>
internal sealed partial class BackupPipe : IDisposable
{
    /// <summary>The name of standard input and output.</summary>
    public const string Standard = "-";

    private readonly Stream _target;
    private readonly DirectoryInfo _drafts;

    private BackupPipe(Stream target)
    {
        try
        {
            _target = target;
            _drafts = Directory.CreateTempSubdirectory("quorate-backup-");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartRefusedException(
                $"Cannot create a temporary file in {Path.GetTempPath()} (TMPDIR). Specify a writable directory.", e);
        }
    }

    /// <summary>The file to write the backup to first.</summary>
    public string Draft => Path.Combine(_drafts.FullName, "backup");

    /// <summary>Opens a target; null for a file or a new name. If it is standard output, the report goes to standard error.</summary>
    /// <exception cref="StartRefusedException">The target must not get the backup.</exception>
    public static BackupPipe? Open(string to)
    {
        if (to != Standard && !PrivateFiles.IsStream(to))
            return null;
        if (to != Standard && PrivateFiles.DescriptorOf(to) != "1")
        {
            if (IsStandardOutput(to))
                Console.SetOut(TextWriter.Null);
            var target = SafePaths.Open(to, new() { Access = FileAccess.Write, Share = FileShare.ReadWrite, BufferSize = 0 });
            if (OperatingSystem.IsWindows() || IsTerminal((int)target.SafeFileHandle.DangerousGetHandle()) == 0)
                return new(target);
            target.Dispose();
            throw new StartRefusedException($"{to} is a terminal. Pipe or redirect the backup: --to - | gzip > FILE");
        }
        if (!Console.IsOutputRedirected)
            throw new StartRefusedException("Standard output is a terminal. Pipe or redirect the backup: --to - | gzip > FILE");
        Console.SetOut(IsStandardOutput("/proc/self/fd/2") ? TextWriter.Null : Console.Error);
        Terminal.Block(descriptor: 1);
        // The console's own stream hides that the reader of a pipe has ended.
        return new(OperatingSystem.IsWindows()
            ? Console.OpenStandardOutput()
            : new FileStream(new SafeFileHandle(1, ownsHandle: false), FileAccess.Write, bufferSize: 0));
    }

    /// <summary>Copies the draft to the target.</summary>
    public void Send()
    {
        using var draft = File.OpenRead(Draft);
        // A descriptor of a file may be shared with a shell, which has written to it and writes to it again.
        if (_target.CanSeek)
            _target.Seek(0, SeekOrigin.End);
        draft.CopyTo(_target);
        _ = (_target as FileStream)?.SafeFileHandle;   // only this moves the offset of the descriptor to that of the stream
    }

    public void Dispose()
    {
        _target.Dispose();
        _drafts.Delete(recursive: true);
    }

    /// <summary>Whether a path leads where standard output does, as after 2&gt;&amp;1. A report there would corrupt the backup.</summary>
    private static bool IsStandardOutput(string path) =>
        FileStatus.Of(path) is { } file && FileStatus.Of("/proc/self/fd/1") is { } output && file.Identity == output.Identity;

    [LibraryImport("libc", EntryPoint = "isatty")]
    private static partial int IsTerminal(int descriptor);
}
