namespace Quorate.Hosts.Tcp;

/// <summary>Records all inputs of the kernel, so that an incident can be run again (hosts/docs/operating/recordings.md).</summary>
/// <remarks>
/// The kernel is a function of its state and its inputs. So a recording needs no more than an image of the state, the inputs after it, and
/// the ends of batches. Each file begins with an image. The kernel thread never waits for the disk, and gives up an image that takes too
/// long. After any problem, inputs are left out until a later image succeeds. Kernel thread only.
/// </remarks>
/// <param name="writer">Writes the files.</param>
/// <param name="options">The limits.</param>
/// <param name="trace">The observer of the kernel, which does not belong to its state.</param>
/// <param name="log">The log for the beginning of the recording and its gaps.</param>
internal sealed class Recorder(RecordingWriter writer, RecordingOptions options, ITrace trace, ILogger log)
{
    private const int HeadBytesMax = 2 + 2 * RecordingFormat.NumberBytesMax;

    /// <summary>Room for the image of a server without data.</summary>
    private const int SmallImageBytes = 192 << 10;

    /// <summary>How many times as long as an image took the server then runs without another.</summary>
    private const int RunsPerPause = 20;

    /// <summary>The number of images in a row that may take too long without a warning. The first ones also compile code.</summary>
    private const int SilentTimeouts = 3;

    /// <summary>The time from recovery to the first image. Clients that have waited for the start are served first.</summary>
    private static readonly TimeSpan StartDelay = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MemoryInterval = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan RunMax = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RetryIntervalMax = TimeSpan.FromMinutes(10);

    private readonly Arena _batch = new(initial: 4096, kept: 4 << 20);
    private readonly Backoff _retries = new(options.RetryInterval, RetryIntervalMax);
    private ClockReading _clock;
    private Instant _imageAt = Instant.Never;
    private long _imageBytes, _fileBytes;
    private ulong _subject;
    private int _timeouts;
    private string? _loggedProblem;
    private bool _isOpen;

    /// <summary>When the recorder needs the end of a batch, to begin a file.</summary>
    public Instant NextDeadline => _isOpen && _fileBytes < Math.Max(options.FileBytes, 2 * _imageBytes) ? Instant.Never : _imageAt;

    /// <summary>The digest of the effects, which the ports of the kernel add to.</summary>
    public EffectDigest Effects { get; } = new();

    /// <summary>Records an input before the kernel receives it.</summary>
    public void Add(in Input input)
    {
        if (input.Now != _clock)
            AddClock(input.Now);
        if (!_isOpen)
            return;
        var start = _batch.Length;
        var record = _batch[_batch.Reserve(HeadBytesMax + input.Bytes.Length)];
        var flags = (byte)input.Kind;
        var size = 1;
        if (input.Subject == _subject)
            flags |= RecordingFormat.SameSubject;
        else
            size += RecordingFormat.PutNumber(record[size..], _subject = input.Subject);
        if (input.Outcome != DiskOutcome.Done)
        {
            flags |= RecordingFormat.HasOutcome;
            record[size++] = (byte)input.Outcome;
        }
        if (!input.Bytes.IsEmpty)
        {
            flags |= RecordingFormat.HasBytes;
            size += RecordingFormat.PutNumber(record[size..], (ulong)input.Bytes.Length);
        }
        record[0] = flags;
        input.Bytes.CopyTo(record[size..]);
        _batch.CutTo(start + size + input.Bytes.Length);
    }

    /// <summary>Records the end of a batch, after its effects were performed.</summary>
    public void EndBatch(Server server, Instant now)
    {
        if (_isOpen)
            Append(now);
        if (writer.TakeProblem() is { } problem)
            Suspend(problem, now);
        if (server.State is ServerState.Recovering or ServerState.Failed)
            return;
        if (_imageAt == Instant.Never)
            _imageAt = now + StartDelay;
        if (now >= NextDeadline)
            TryBeginFile(server, now);
    }

    /// <summary>Records what the kernel received in a batch in which it failed.</summary>
    public void Failed()
    {
        if (_isOpen)
            writer.TryAppend(_batch.Written);
        _isOpen = false;
    }

    private void AddClock(ClockReading now)
    {
        if (_isOpen)
        {
            Span<byte> record = stackalloc byte[1 + 2 * RecordingFormat.NumberBytesMax];
            record[0] = RecordingFormat.Clock;
            var size = 1 + RecordingFormat.PutNumber(record[1..], (ulong)(now.Instant.Ticks - _clock.Instant.Ticks));
            size += RecordingFormat.PutNumber(record[size..], RecordingFormat.ZigZag(now.Wall.Milliseconds - _clock.Wall.Milliseconds));
            _batch.Append(record[..size]);
        }
        _clock = now;
    }

    private void Append(Instant now)
    {
        var digest = Effects.Value;
        _batch.Append([RecordingFormat.BatchEnd]);
        _batch.Append(MemoryMarshal.AsBytes(new ReadOnlySpan<ulong>(in digest)));
        _fileBytes += _batch.Length;
        if (!writer.TryAppend(_batch.Written))
            Suspend("Inputs arrive faster than the recording may write them. Set quorate.recordingDir to a faster device.", now);
        else if (_fileBytes > options.Bytes - options.FileBytes)
            Suspend("A file is full, and the image for the next one is late. Increase quorate.recordingBytes.", now);
        _batch.Clear();
    }

    private void TryBeginFile(Server server, Instant now)
    {
        _imageAt = now + MemoryInterval;
        var bytesMax = Math.Min(options.FileBytes, options.ImageMemoryMax);
        // A state that was too large is only measured.
        var expected = _imageBytes > bytesMax ? 0 : _imageBytes + _imageBytes / 8;
        if (writer.TakeMemory((int)Math.Min(expected + SmallImageBytes, bytesMax)) is not { } image)
            return;
        var begun = SystemClock.Instant();
        var isWritten = TryWrite(server, image, begun + options.PauseMax, now);
        var pause = SystemClock.Instant() - begun;
        _imageAt = Instant.Later(_imageAt, now + TimeSpan.FromTicks(Math.Min(RunsPerPause * pause.Ticks, RunMax.Ticks)));
        if (isWritten)
            BeginFile(image, pause);
        else
            image.Dispose();
    }

    private bool TryWrite(Server server, ImageBuffer image, Instant deadline, Instant now)
    {
        try
        {
            StateWriter.Write(server, trace, image, deadline);
            (_imageBytes, _timeouts) = (image.Length, 0);
            if (image.Length > options.ImageMemoryMax)
                Suspend(
                    $"An image of the server's state needs more than its share of the memory, {options.ImageMemoryMax >> 20} MiB.", now);
            else if (image.Length > options.FileBytes)
                Suspend("An image of the server's state needs more than a quarter of quorate.recordingBytes. Increase it.", now);
            return image.IsComplete;
        }
        catch (TimeoutException)
        {
            if (++_timeouts > SilentTimeouts)
                Suspend($"An image of the server's state takes more than {options.PauseMax.TotalMilliseconds:F0} ms."
                    + " To end these attempts, set quorate.recordingBytes=0.", now);
        }
        catch (Exception e)
        {
            Suspend(e.Message, now);   // the state was only read, so the server is not affected
        }
        return false;
    }

    private void BeginFile(ImageBuffer image, TimeSpan pause)
    {
        HostLog.RecordingContinues(log, image.Length, pause.TotalMilliseconds);
        writer.BeginFile(image, continues: _isOpen);
        if (_isOpen)
            _retries.Reset();
        else
            HostLog.RecordingBegins(log, options.Folder);
        Effects.Reset();
        // The first record of a file has the whole time, and its first input the whole subject.
        (_clock, _subject, _isOpen, _fileBytes, _loggedProblem) = (default, 0, true, _imageBytes, null);
    }

    private void Suspend(string problem, Instant now)
    {
        if (problem != _loggedProblem)
            HostLog.RecordingSuspended(log, options.Folder, problem);
        (_isOpen, _loggedProblem, _imageAt) = (false, problem, now + _retries.Next());
    }
}
