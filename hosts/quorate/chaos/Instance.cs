using Quorate.Cli.Jobs;

namespace Quorate.Cli.Chaos;

/// <summary>
/// One instance of the program under test. This class owns its processes, captures its output, and restarts it when it exits.
/// </summary>
internal sealed class Instance : IAsyncDisposable
{
    /// <summary>The delay before an exited program is restarted, imitating a supervisor such as systemd.</summary>
    private static readonly TimeSpan RestartDelay = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan ReapInterval = TimeSpan.FromMilliseconds(5);

    /// <summary>
    /// How long to wait for the program's processes to die. The wait is bounded because SIGKILL fails for processes that run as another
    /// user. The guard process keeps retrying afterwards.
    /// </summary>
    private static readonly TimeSpan KillLimit = TimeSpan.FromSeconds(30);

    private readonly ChaosOptions _options;
    private readonly RunLog _log;
    private readonly string[] _command;
    private readonly string[] _variables;
    private readonly PseudoTerminal _terminal = new();
    private readonly OutputTail _tail = new();
    private InstanceGuard? _guard;
    private TimeSpan _drainedAt;
    private TimeSpan? _restartAt;
    private bool _isBeingKilled;

    /// <summary>Prepares an instance, and takes ownership of its relay.</summary>
    public Instance(int number, ChaosOptions options, RunLog log, Relay relay, string folder, int port)
    {
        Number = number;
        Relay = relay;
        _options = options;
        _log = log;
        _command = Array.ConvertAll(options.Program, word => word
            .Replace("{server}", relay.Address, StringComparison.Ordinal)
            .Replace("{instance}", $"{number}", StringComparison.Ordinal)
            .Replace("{dir}", UnixProcess.Raw(folder), StringComparison.Ordinal)
            .Replace("{port}", $"{port}", StringComparison.Ordinal));
        // Set PYTHONUNBUFFERED, because Python would otherwise delay output that goes through a pipe, as in "python app.py | tee log".
        string[] added = [$"QUORATE_SERVER={relay.Address}", "TERM=dumb", "PYTHONUNBUFFERED=1"];
        _variables = [.. added.Concat(UnixProcess.Variables).DistinctBy(static entry => entry.Split('=')[0])];
    }

    public int Number { get; }

    public Relay Relay { get; }

    /// <summary>Whether the instance has printed a line matching --ready since it last started.</summary>
    public bool IsReady { get; private set; }

    /// <summary>Whether the program has exited and is waiting to be restarted.</summary>
    public bool HasExited => _restartAt is not null;

    /// <summary>
    /// Whether the instance is still starting: it is waiting to be restarted, or has not yet printed a line that matches --ready. Always
    /// false without --ready.
    /// </summary>
    public bool IsWarmingUp => _options.Ready is not null && (!IsReady || HasExited);

    /// <summary>The most recent output lines of this instance, across restarts.</summary>
    public List<string> LastLines => _tail.Lines;

    /// <summary>The instance's most recent output, formatted for an error message.</summary>
    public string Output => LastLines.Count == 0
        ? "It produced no output."
        : $"Last output:{string.Concat(LastLines.Select(static line => $"\n  {line}"))}";

    public bool IsBusy() => _guard?.IsBusy() == true;

    public void Start()
    {
        IsReady = false;
        _restartAt = null;
        _log.Record(Number, new RunEvent.Started());
        _guard = new(_command, _variables, _terminal.Device);
    }

    /// <summary>
    /// Reads the program's pending output, and matches it against --ready and --acts. Each call logs at most one <c>Acted</c> event, even
    /// if several lines match.
    /// </summary>
    public void ReadOutput()
    {
        var began = _log.Now;
        string? act = null;
        var isDrained = _terminal.Drain(line =>
        {
            IsReady |= _options.Ready?.IsMatch(line) == true;
            if (_options.Acts?.IsMatch(line) == true)
                act = line;
            _tail.Add(line);
        });
        if (act is not null)
            _log.Record(Number, new RunEvent.Acted(_drainedAt, act));
        if (isDrained)
            _drainedAt = began;
    }

    /// <summary>Checks whether the program has exited, and restarts it once the restart delay has passed.</summary>
    public void Supervise()
    {
        if (_isBeingKilled)
            return;
        if (_log.Now >= _restartAt)
            Start();
        _guard?.Reap();
        if (_guard?.ExitCode is not { } code)
            return;
        _guard.Dispose();
        _guard = null;
        ReadOutput();
        _log.Record(Number, new RunEvent.Exited(code, LastLines.LastOrDefault("")));
        _restartAt = _log.Now + RestartDelay;
    }

    /// <summary>Kills all of the instance's processes with SIGKILL, and reads their remaining output.</summary>
    public async Task Kill()
    {
        _restartAt = null;
        if (_guard is not { } guard)
            return;
        _isBeingKilled = true;
        guard.Dispose();
        var end = _log.Now + KillLimit;
        for (guard.Reap(); guard.ExitCode is null && _log.Now < end; guard.Reap())
            await Task.Delay(ReapInterval);
        _guard = null;
        _isBeingKilled = false;
        ReadOutput();
    }

    public async ValueTask DisposeAsync()
    {
        await Kill();
        await Relay.DisposeAsync();
        _terminal.Dispose();
    }
}
