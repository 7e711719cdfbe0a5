namespace Quorate.Hosts.Tcp;

/// <summary>The thread that does everything of a recording that can take long: it writes the files and allocates the images.</summary>
/// <remarks>It takes what has gathered about ten times per second. An error ends the current file, and never the server.</remarks>
internal sealed class RecordingWriter : IDisposable
{
    /// <summary>The number of bytes that are written at once, without waiting for more.</summary>
    private const long HurryBytes = 1 << 20;

    /// <summary>How many times as long as a write took the device is then left to the journal.</summary>
    private const int RestsPerWrite = 3;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan SpaceInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan EndTimeout = TimeSpan.FromSeconds(2);

    private readonly object _gate = new();
    private readonly RecordingOptions _options;
    private readonly RecordingRing _ring;
    private readonly Thread _thread;
    private BlockBuffer _inputs = new(), _taken = new();
    private NextFile? _nextFile;
    private ImageBuffer? _memory;
    private int _wantedMemory;
    private long _takenBytes;
    private bool _isClosing;
    private string? _problem;

    /// <summary>A file that begins after so many bytes of the inputs that wait.</summary>
    private sealed record NextFile(ImageBuffer Image, long After, bool Continues);

    /// <summary>Starts the thread.</summary>
    /// <param name="options">The folder and the limits.</param>
    /// <param name="member">The id of this member.</param>
    /// <param name="run">A random number of this process.</param>
    public RecordingWriter(RecordingOptions options, ServerId member, ulong run)
    {
        _options = options;
        _ring = new(options, member, run, () => FolderAccess.FreeBytes(options.Folder) ?? long.MaxValue, Rest);
        _thread = new(Run) { IsBackground = true, Name = "quorate recording" };
        _thread.Start();
    }

    private bool IsUrgent => _isClosing || _wantedMemory > 0 || _nextFile is not null || _inputs.Length >= HurryBytes;

    /// <summary>Returns once why inputs are dropped until the next file; otherwise null.</summary>
    public string? TakeProblem() => Volatile.Read(ref _problem) is null ? null : Interlocked.Exchange(ref _problem, null);

    /// <summary>Appends to the current file. Returns false if too much waits for the disk.</summary>
    public bool TryAppend(ReadOnlySpan<byte> records)
    {
        lock (_gate)
        {
            var before = _inputs.Length;
            if (_takenBytes + before + records.Length > _options.UnwrittenBytesMax)
                return false;
            _inputs.Write(records);
            if (before == 0 || (before < HurryBytes && _inputs.Length >= HurryBytes))
                Monitor.Pulse(_gate);
            return true;
        }
    }

    /// <summary>
    /// Returns the memory for an image, or orders it and returns null. It comes when the last image is in its file, so there are never two.
    /// </summary>
    public ImageBuffer? TakeMemory(int bytes)
    {
        lock (_gate)
        {
            var memory = _memory;
            (_memory, _wantedMemory) = (null, memory is null ? bytes : 0);
            if (memory is null)
                Monitor.Pulse(_gate);
            return memory;
        }
    }

    /// <summary>Begins a new file with an image of the kernel's state, and then frees the image.</summary>
    public void BeginFile(ImageBuffer image, bool continues)
    {
        lock (_gate)
        {
            _nextFile = new(image, _inputs.Length, continues);
            Monitor.Pulse(_gate);
        }
    }

    /// <summary>Writes what is left, and ends the thread. If the disk hangs, the thread ends with the process.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            if (_isClosing)
                return;
            _isClosing = true;
            Monitor.Pulse(_gate);
        }
        _thread.Join(EndTimeout);
    }

    private void Run()
    {
        for (var isLast = false; !isLast;)
        {
            (var next, var wantedMemory, isLast) = Take();
            var isNeeded = _ring.HasFile || next is not null || wantedMemory > 0;
            try
            {
                using (next?.Image)
                    Write(next);
                if (wantedMemory > 0 && !isLast)
                    Allocate(wantedMemory);
            }
            catch (Exception e)
            {
                // Any exception that left this thread would end the process.
                _ring.CloseFile();
                // A check of the space that fails again and again must not postpone the next file.
                if (isNeeded)
                    lock (_gate)
                        (_wantedMemory, _problem) = (0, e is UnauthorizedAccessException && !OperatingSystem.IsWindows()
                            ? FolderAccess.FindUnreachable(_options.Folder)
                                ?? $"{e.Message} Run as root: {FolderAccess.CommandToOwn(_options.Folder)}"
                            : e.Message);
            }
            _taken.Clear();
        }
        _ring.Dispose();
        TakeMemory(0)?.Dispose();
    }

    private (NextFile? Next, int WantedMemory, bool IsLast) Take()
    {
        lock (_gate)
        {
            _takenBytes = 0;
            if (!IsUrgent && _inputs.Length == 0)
                Monitor.Wait(_gate, SpaceInterval);
            if (!IsUrgent && _inputs.Length > 0)
                Monitor.Wait(_gate, Interval);   // so that a busy server does not wake this thread for each batch
            var next = _nextFile;
            (_inputs, _taken, _takenBytes, _nextFile) = (_taken, _inputs, _inputs.Length, null);
            return (next, _wantedMemory, _isClosing);
        }
    }

    private void Write(NextFile? next)
    {
        if (next is not null)
        {
            WriteInputs(0, next.After);
            _ring.BeginFile(next.Continues);
            CheckedBlocks.Encode(next.Image.Written, _ring.Append);
        }
        WriteInputs(next?.After ?? 0, _taken.Length);
        if (_taken.Length == 0)
            _ring.CheckSpace();
    }

    private void WriteInputs(long from, long to)
    {
        while (from < to)
        {
            var part = _taken.FirstPart(from, to);
            CheckedBlocks.Encode(part, _ring.Append);
            from += part.Length;
        }
    }

    private void Allocate(int bytes)
    {
        _ring.Prepare(bytes);
        var memory = new ImageBuffer(bytes);
        lock (_gate)
            (_memory, _wantedMemory) = (memory, 0);
    }

    private void Rest(TimeSpan took)
    {
        if (!Volatile.Read(ref _isClosing))
            Thread.Sleep((int)Math.Ceiling(Math.Min(RestsPerWrite * took.TotalMilliseconds, SpaceInterval.TotalMilliseconds)));
    }
}
