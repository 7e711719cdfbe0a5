using System.IO.MemoryMappedFiles;

namespace Quorate.Hosts.Tcp;

/// <summary>A line of the audit log.</summary>
/// <param name="Zxid">The zxid of the last write up to this line.</param>
/// <param name="Index">The number of lines of that write up to this one. A multi has several.</param>
/// <param name="Number">The number of lines up to this one.</param>
internal readonly record struct AuditPosition(long Zxid, long Index, long Number);

/// <summary>Remembers across restarts how far the audit log has got. A restart applies the journal again, and continues there.</summary>
/// <remarks>
/// The file is mapped, so a store needs no system call and survives kill -9. A line counts before it is written, so none is repeated.
/// </remarks>
internal sealed class AuditCursor : IDisposable
{
    private const string Name = "quorate.journal-audited";
    private const int BegunAt = 0, MadeAt = 24, WrittenAt = 32, Bytes = 40;

    private MemoryMappedViewAccessor? _file;
    private (long Zxid, long Index) _applied;

    /// <summary>Whether the log calls <see cref="Writing"/> and <see cref="Written"/> itself, because it has a queue.</summary>
    public bool IsQueued { get; set; }

    /// <summary>The last line that was made.</summary>
    public AuditPosition Last { get; private set; }

    /// <summary>Opens the file in a locked data folder. Returns how many lines the last process had not written for certain.</summary>
    /// <exception cref="StartRefusedException">The file cannot be used.</exception>
    public long Open(string folder)
    {
        var path = Path.Combine(folder, Name);
        try
        {
            if (new FileInfo(path) is not { Exists: true, Length: Bytes })
                FileSync.WriteText(path, new('\0', Bytes));
            using var mapped = MemoryMappedFile.CreateFromFile(PrivateFiles.Open(path, FileMode.Open, FileShare.Read), mapName: null,
                Bytes, MemoryMappedFileAccess.ReadWrite, HandleInheritability.None, leaveOpen: false);
            _file = mapped.CreateViewAccessor();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartRefusedException($"audit.enable=true needs {path}: {e.Message} Check the device, and the owner of the file.", e);
        }
        _file.Read(BegunAt, out AuditPosition begun);
        Last = begun with { Number = _file.ReadInt64(MadeAt) };
        var unwritten = Last.Number - _file.ReadInt64(WrittenAt);
        Written(Last);
        return unwritten;
    }

    /// <summary>Counts a line, unless the write was applied before and has its line. Returns whether it is new.</summary>
    public bool TryAdvance(in AuditedRequest request)
    {
        var (zxid, next) = (request.Zxid.Value, (Last.Zxid, Last.Index));
        if (zxid != 0)
            next = _applied = (zxid, zxid == _applied.Zxid ? _applied.Index + 1 : 1);
        if (zxid != 0 && request.Endpoint.IsEmpty && next.CompareTo((Last.Zxid, Last.Index)) <= 0)
            return false;
        Last = new(next.Zxid, next.Index, Last.Number + 1);
        _file!.Write(MadeAt, Last.Number);
        if (!IsQueued)
        {
            Writing(Last);
            Written(Last);
        }
        return true;
    }

    /// <summary>Records that the log is about to write the lines up to one.</summary>
    public void Writing(AuditPosition line) => _file!.Write(BegunAt, ref line);

    /// <summary>Records that the log has written the lines up to one.</summary>
    public void Written(AuditPosition line) => _file!.Write(WrittenAt, line.Number);

    /// <summary>Closes the file, unless a queue may still write lines. Then the end of the process closes it.</summary>
    public void Dispose() => (IsQueued ? null : _file)?.Dispose();
}
