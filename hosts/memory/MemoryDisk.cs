using System.Buffers.Binary;

namespace Quorate.Hosts.Memory;

/// <summary>A disk in memory. Requests complete immediately, and flushed data is never lost. The disk outlives its server.</summary>
internal sealed class MemoryDisk
{
    private readonly SortedDictionary<(DiskFileKind Kind, ulong Number), Content> _files = [];

    /// <summary>A file: an array that doubles when it is full. The bytes after the end of the file are zero.</summary>
    private sealed class Content
    {
        /// <summary>The undo log for unflushed writes: the overwritten bytes and the previous file length.</summary>
        private readonly Stack<(int Offset, byte[] Bytes, int Length)> _overwritten = new();
        private byte[] _bytes = [];

        public int Length { get; private set; }

        public ReadOnlySpan<byte> Bytes => _bytes.AsSpan(0, Length);

        public void Write(int offset, ReadOnlySpan<byte> bytes)
        {
            var end = checked(offset + bytes.Length);
            if (end > _bytes.Length)
                Array.Resize(ref _bytes, (int)Math.Max(end, Math.Min(2L * _bytes.Length, Array.MaxLength)));
            var place = _bytes.AsSpan(offset, bytes.Length);
            _overwritten.Push((offset, place[..Math.Clamp(Length - offset, 0, place.Length)].ToArray(), Length));
            bytes.CopyTo(place);
            Length = Math.Max(Length, end);
        }

        public void Flush() => _overwritten.Clear();

        public Content Copy() => new() { _bytes = Bytes.ToArray(), Length = Length };

        public void LoseUnflushed()
        {
            while (_overwritten.TryPop(out var before))
            {
                _bytes.AsSpan(before.Length, Length - before.Length).Clear();
                before.Bytes.CopyTo(_bytes.AsSpan(before.Offset));
                Length = before.Length;
            }
        }
    }

    internal void Wipe() => _files.Clear();

    /// <summary>Replaces the files by copies of those on another disk.</summary>
    internal void CopyFrom(MemoryDisk other)
    {
        _files.Clear();
        foreach (var (key, file) in other._files)
            _files.Add(key, file.Copy());
    }

    /// <summary>Undoes all writes that were not flushed, as after a power failure.</summary>
    internal void LoseUnflushed()
    {
        foreach (var file in _files.Values)
            file.LoseUnflushed();
    }

    internal (DiskOutcome Outcome, byte[] Found) Perform(in Effect request, ReadOnlySpan<byte> bytes)
    {
        var key = (request.Place.File.Kind, request.Place.File.Number);
        switch (request.Kind)
        {
            case EffectKind.DiskWrite:
                if (!_files.TryGetValue(key, out var written))
                    _files.Add(key, written = new());
                written.Write((int)request.Place.Offset, bytes);
                break;
            case EffectKind.DiskRead:
                return _files.TryGetValue(key, out var file)
                    ? (DiskOutcome.Done, Read(file, request.Place.Offset, request.Place.Length))
                    : (DiskOutcome.Missing, []);
            case EffectKind.DiskFlush:
                if (_files.TryGetValue(key, out var flushed))
                    flushed.Flush();
                break;
            case EffectKind.DiskDrop:
                _files.Remove(key);
                break;
            case EffectKind.DiskSetAside:
                _files[(request.Place.File.ToSetAside().Kind, key.Number)] = _files[key].Copy();
                break;
            case EffectKind.DiskList:
                return (DiskOutcome.Done, List());
        }
        return (DiskOutcome.Done, []);
    }

    private static byte[] Read(Content file, long offset, int length)
    {
        var start = (int)Math.Min(offset, file.Length);
        return file.Bytes.Slice(start, Math.Min(length, file.Length - start)).ToArray();
    }

    private byte[] List()
    {
        var list = new byte[_files.Count * 17];
        var at = list.AsSpan();
        foreach (var (key, file) in _files)
        {
            at[0] = (byte)key.Kind;
            BinaryPrimitives.WriteUInt64LittleEndian(at[1..], key.Number);
            BinaryPrimitives.WriteInt64LittleEndian(at[9..], file.Length);
            at = at[17..];
        }
        return list;
    }
}
