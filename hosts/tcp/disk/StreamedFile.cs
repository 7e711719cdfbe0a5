using System.IO.Compression;
using Quorate.Kernel.Importing;

namespace Quorate.Hosts.Tcp;

/// <summary>
/// Reads a file through a sliding buffer (the window) instead of loading it whole. The window grows only to fit the largest read.
/// </summary>
/// <param name="path">The file. The first read opens it.</param>
/// <param name="compression">
/// The file's compression. If it has one, reading at an offset before the window restarts decompression from the beginning.
/// </param>
/// <param name="windowBytes">The initial size of the window.</param>
internal sealed class StreamedFile(string path, SnapshotCompression compression = default, int windowBytes = 128 << 10) : FileBytes
{
    private FileStream? _file;
    private Stream? _decompressor;
    private byte[] _window = new byte[windowBytes];
    private long _start;   // the file offset of the window's first byte
    private int _filled;
    private bool _isAtEnd;

    private long End => _start + _filled;

    /// <inheritdoc/>
    /// <exception cref="StartRefusedException">The file cannot be read.</exception>
    public override ReadOnlyMemory<byte> Read(long offset, int length)
    {
        var needsMore = offset + length > End && !_isAtEnd;
        if (offset < _start || needsMore)
            MoveWindow(offset, length);
        return offset < End ? _window.AsMemory((int)(offset - _start), (int)Math.Min(length, End - offset)) : default;
    }

    /// <inheritdoc/>
    public override void Dispose()
    {
        _decompressor?.Dispose();
        _file?.Dispose();
    }

    private void MoveWindow(long offset, int length)
    {
        try
        {
            _file ??= Open();
            if (length > _window.Length)
                Array.Resize(ref _window, length);
            if (compression != SnapshotCompression.None)
                Decompress(_file, offset);
            else
            {
                _file.Position = offset;
                Fill(_file, offset, kept: 0);
            }
        }
        catch (InvalidDataException)
        {
            // Treat corrupt compressed data as the end of the file. The caller then sees an incomplete snapshot, and tries an older one.
            _isAtEnd = true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or NotSupportedException or OutOfMemoryException)
        {
            throw new StartRefusedException($"{path} cannot be read: {e.Message}", e);
        }
    }

    private FileStream Open()
    {
        PrivateFiles.RefuseLink(path);
        return SafePaths.OpenRead(path);
    }

    private void Decompress(FileStream file, long offset)
    {
        if (_decompressor is null || offset < _start)
        {
            _decompressor?.Dispose();
            file.Position = 0;
            _decompressor = compression == SnapshotCompression.Gzip
                ? new GZipStream(file, CompressionMode.Decompress, leaveOpen: true)
                : new SnappyJavaStream(file);
            Fill(_decompressor, start: 0, kept: 0);
        }
        while (End < offset && !_isAtEnd)
            Fill(_decompressor, End, kept: 0);
        if (!_isAtEnd)
            Fill(_decompressor, offset, kept: (int)(End - offset));
    }

    /// <summary>Moves the last bytes of the window to its beginning, and fills the rest from a stream.</summary>
    private void Fill(Stream stream, long start, int kept)
    {
        _window.AsSpan(_filled - kept, kept).CopyTo(_window);
        _start = start;
        _filled = kept;
        _filled += stream.ReadAtLeast(_window.AsSpan(kept), _window.Length - kept, throwOnEndOfStream: false);
        _isAtEnd = _filled < _window.Length;
    }
}
