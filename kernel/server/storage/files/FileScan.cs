namespace Quorate.Kernel.Storage;

/// <summary>Reads a file sequentially into a buffer, from which the caller consumes bytes.</summary>
/// <remarks>Only one read is outstanding at a time. The buffer grows as needed to hold a large record.</remarks>
internal sealed class FileScan(DiskTickets tickets)
{
    public const int ReadBytes = 1 << 20;

    private byte[] _buffer = [];
    private int _start;
    private int _end;
    private long _readTo;
    private long _length;
    private DiskTicket _ticket;
    private DiskFile _file;

    /// <summary>The bytes that were read and not consumed.</summary>
    public ReadOnlySpan<byte> Bytes => _buffer.AsSpan(_start, _end - _start);

    /// <summary>The offset of <see cref="Bytes"/> in the file.</summary>
    public long Offset => _readTo - (_end - _start);

    public long ReadOffset => _readTo;

    /// <summary>Whether the file has been read to its end, so that only the buffered <see cref="Bytes"/> remain.</summary>
    public bool AtEnd => _readTo >= _length;

    /// <summary>The number of bytes in the file from <see cref="Offset"/> on.</summary>
    public long Remaining => _length - Offset;

    public void Open(DiskFile file, long from, long length)
    {
        _file = file;
        _length = length;
        _readTo = Math.Min(from, length);
        _start = _end = 0;
    }

    /// <summary>Consumes bytes from the front of <see cref="Bytes"/>.</summary>
    public void Consume(int count)
    {
        Invariant.Holds(count <= _end - _start);
        _start += count;
    }

    /// <summary>Starts a disk read of the next part of the file, which is appended to <see cref="Bytes"/> on completion.</summary>
    public void ReadMore(Effects effects)
    {
        Invariant.Holds(!AtEnd);
        _ticket = tickets.Next(DiskTickets.Recovery);
        effects.DiskRead(_ticket, _file, _readTo, (int)Math.Min(ReadBytes, _length - _readTo));
    }

    /// <summary>Processes the completion of a read that has succeeded.</summary>
    public void Completed(DiskTicket ticket, ReadOnlySpan<byte> bytes)
    {
        Invariant.Holds(ticket == _ticket);
        if (bytes.IsEmpty)
            _length = _readTo;   // the file is shorter than the directory listing reported
        if (_buffer.Length - _end < bytes.Length)
            MakeRoom(bytes.Length);
        bytes.CopyTo(_buffer.AsSpan(_end));
        _end += bytes.Length;
        _readTo += bytes.Length;
    }

    private void MakeRoom(int bytes)
    {
        var buffered = _end - _start;
        var target = _buffer;
        if (buffered + bytes > _buffer.Length)
        {
            // Allocate enough for two reads, or for the rest of the file if that is less. The buffer grows further for a longer record.
            var wanted = Math.Min(2 * ReadBytes, buffered + _length - _readTo);
            target = new byte[Math.Max(buffered + bytes, Math.Max(wanted, 2 * _buffer.Length))];
        }
        _buffer.AsSpan(_start, buffered).CopyTo(target);
        _buffer = target;
        _start = 0;
        _end = buffered;
    }
}
