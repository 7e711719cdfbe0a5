using Microsoft.Win32.SafeHandles;

namespace Quorate.Cli;

/// <summary>A backup target that is a pipe, device or open descriptor. The backup is first verified in a temporary file.</summary>
internal sealed partial class BackupPipe : IDisposable
{
    /// <summary>The file name that stands for standard input or standard output.</summary>
    public const string Standard = "-";

    private const string Redirect = "Pipe or redirect the backup: (umask 077; quorate snapshot --to - | gzip > FILE)";

    private readonly Stream _target;
    private readonly DirectoryInfo _drafts;

    private BackupPipe(Stream target)
    {
        if (target is FileStream file && !PrivateFiles.TryRestrict(file.SafeFileHandle))
            throw new StartRefusedException("Other users could read the backup, and only the file's owner can change that. "
                + "Delete the file, and run umask 077 before you redirect the backup to it.");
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

    /// <summary>The temporary file in which the backup is written and verified before it is sent to the target.</summary>
    public string Draft => Path.Combine(_drafts.FullName, "backup");

    /// <summary>
    /// Opens the given target if it is a pipe, device or descriptor. Returns null for a regular or new file. If the target is stdout,
    /// console messages are redirected to stderr, so that they do not corrupt the backup.
    /// </summary>
    /// <exception cref="StartRefusedException">The target is a terminal or not private, or no draft can be created.</exception>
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
            throw new StartRefusedException($"{to} is a terminal. {Redirect}");
        }
        if (!Console.IsOutputRedirected)
            throw new StartRefusedException($"Standard output is a terminal. {Redirect}");
        Console.SetOut(IsStandardOutput("/proc/self/fd/2") ? TextWriter.Null : Console.Error);
        Terminal.Block(descriptor: 1);
        // Write to descriptor 1 directly. .NET's console stream ignores a broken pipe, so a truncated backup would appear to succeed.
        return new(OperatingSystem.IsWindows()
            ? Console.OpenStandardOutput()
            : new FileStream(new SafeFileHandle(1, ownsHandle: false), FileAccess.Write, bufferSize: 0));
    }

    /// <summary>Copies the verified backup from the temporary file to the target stream.</summary>
    public void Send()
    {
        using var draft = File.OpenRead(Draft);
        // Append, because the descriptor may be shared with a shell that writes to the same file before and after this command.
        if (_target.CanSeek)
            _target.Seek(0, SeekOrigin.End);
        draft.CopyTo(_target);
        // Reading SafeFileHandle makes FileStream move the descriptor's offset to the end of the backup, so that the shell's later writes
        // do not overwrite it.
        _ = (_target as FileStream)?.SafeFileHandle;
    }

    public void Dispose()
    {
        _target.Dispose();
        _drafts.Delete(recursive: true);
    }

    /// <summary>
    /// Whether a path is the same file as stdout, as after 2&gt;&amp;1. Printing messages there would corrupt the backup.
    /// </summary>
    private static bool IsStandardOutput(string path) =>
        FileStatus.Of(path) is { } file && FileStatus.Of("/proc/self/fd/1") is { } output && file.Identity == output.Identity;

    [LibraryImport("libc", EntryPoint = "isatty")]
    private static partial int IsTerminal(int descriptor);
}
