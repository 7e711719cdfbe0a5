namespace Quorate.Hosts.Tcp;

/// <summary>Reads a file of a recording.</summary>
internal sealed class RecordingFile : IDisposable
{
    private readonly FileStream _file;
    private readonly CheckedBlocks _blocks;
    private readonly BinaryReader _input;
    private byte[] _bytes = new byte[4096];
    private ClockReading _clock;
    private ulong _subject;

    /// <summary>Opens a file. A server may still write to it.</summary>
    /// <exception cref="InvalidDataException">The file is not a recording, or has another version of the format.</exception>
    public RecordingFile(string path)
    {
        Path = path;
        _file = SafePaths.OpenRead(path);
        _input = new(_blocks = new(_file));
        try
        {
            using var header = new BinaryReader(_file, Encoding.UTF8, leaveOpen: true);
            Header = RecordingHeader.Read(header);
        }
        catch (Exception e) when (e is EndOfStreamException or FormatException or InvalidDataException)
        {
            Dispose();
            throw new InvalidDataException(e is InvalidDataException ? $"{path}: {e.Message}" : $"{path} is empty or was cut off.", e);
        }
    }

    public string Path { get; }

    /// <summary>What identifies the file.</summary>
    public RecordingHeader Header { get; }

    /// <summary>Says where reading has ended at a wrong checksum; null if it has not.</summary>
    public string? Damage =>
        _blocks.DamagedAt is { } at ? $"{Path} is damaged from byte {at} on. A power failure or a faulty copy can cause that." : null;

    /// <summary>The number of bytes that were read.</summary>
    public long Position => _file.Position;

    public static bool IsRecording(string path)
    {
        using var file = SafePaths.OpenRead(path);
        Span<byte> start = stackalloc byte[RecordingFormat.Magic.Length];
        return file.ReadAtLeast(start, start.Length, throwOnEndOfStream: false) == start.Length && RecordingHeader.IsRecording(start);
    }

    /// <summary>Restores the server with which the file begins. Call it once, before the first record.</summary>
    /// <param name="trace">The observer of the server.</param>
    /// <exception cref="InvalidDataException">The recording is of another build, or damaged.</exception>
    public Server ReadServer(ITrace trace)
    {
        try
        {
            return (Server)StateReader.Read(_input, trace);
        }
        catch (EndOfStreamException e)
        {
            throw new InvalidDataException(Damage ?? $"{Path} ends within its image. The server was killed, or still writes it.", e);
        }
        catch (InvalidDataException e)
        {
            throw new InvalidDataException(
                $"{Path} cannot be replayed: {e.Message} It was recorded by Quorate {Header.Build}, and this is {RecordingFormat.Build}. "
                + "Use the version that recorded it.", e);
        }
    }

    /// <summary>Reads the next record.</summary>
    /// <param name="input">The input; valid until the next call. At the end of a batch it has only a time.</param>
    /// <param name="digest">The digest of the effects at the end of a batch; otherwise null.</param>
    /// <returns>Whether there was a complete record.</returns>
    public bool TryRead(out Input input, out ulong? digest)
    {
        input = default;
        digest = null;
        try
        {
            var first = _input.ReadByte();
            if ((first & RecordingFormat.KindBits) == RecordingFormat.Clock)
            {
                _clock = new(
                    new(_clock.Instant.Ticks + _input.Read7BitEncodedInt64()),
                    new(_clock.Wall.Milliseconds + RecordingFormat.Difference((ulong)_input.Read7BitEncodedInt64())));
                first = _input.ReadByte();
            }
            if ((first & RecordingFormat.KindBits) == RecordingFormat.BatchEnd)
            {
                digest = _input.ReadUInt64();
                input = new() { Now = _clock, Kind = InputKind.Tick };
                return true;
            }
            if ((first & RecordingFormat.SameSubject) == 0)
                _subject = (ulong)_input.Read7BitEncodedInt64();
            var outcome = (first & RecordingFormat.HasOutcome) == 0 ? DiskOutcome.Done : (DiskOutcome)_input.ReadByte();
            var length = (first & RecordingFormat.HasBytes) == 0 ? 0 : checked((int)_input.Read7BitEncodedInt64());
            if (length > _bytes.Length)
                _bytes = new byte[Math.Max(length, Math.Min(2 * (long)_bytes.Length, Array.MaxLength))];
            _input.BaseStream.ReadExactly(_bytes, 0, length);
            input = new()
            {
                Now = _clock,
                Kind = (InputKind)(first & RecordingFormat.KindBits),
                Subject = _subject,
                Outcome = outcome,
                Bytes = _bytes.AsSpan(0, length),
            };
            return true;
        }
        catch (EndOfStreamException)
        {
            return false;   // the process was killed while it wrote, or still runs, or the file is damaged
        }
    }

    public void Dispose()
    {
        _input.Dispose();
        _blocks.Dispose();
        _file.Dispose();
    }
}
