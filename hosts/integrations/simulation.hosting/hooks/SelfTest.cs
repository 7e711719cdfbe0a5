using Microsoft.Extensions.Logging;

namespace Quorate.Simulation.Hooks;

/// <summary>A fake process that records which members the hooks call, to verify that .NET's public APIs are intercepted.</summary>
internal sealed class SelfTest : TimeProvider, IProcess
{
    private readonly HashSet<string> _used = [];
    private readonly Dictionary<object, IDisposable> _substitutes = [];
    private readonly List<string> _failures = [];

    string IProcess.Name => Use("self-test");

    int IProcess.Id => Use(1);

    Dictionary<string, string> IProcess.Variables => Use(new Dictionary<string, string>());

    TimeProvider IProcess.Clock => Use(this);

    Dictionary<object, IDisposable> IProcess.Substitutes => Use(_substitutes);

    /// <summary>The most recent thread pool work item or timer callback that a hook passed to this fake process.</summary>
    public Action? Work { get; private set; }

    public bool HasFailed => _failures.Count > 0;

    /// <exception cref="NotSupportedException">A hook has no effect.</exception>
    public static void Run(HookGroup[] groups)
    {
        var test = new SelfTest();
        foreach (var group in groups)
            group.Test(test);
        if (test.HasFailed)
            throw new NotSupportedException($"These calls escape the simulation: {string.Join("; ", test._failures)}.");
    }

    /// <summary>
    /// Runs <paramref name="call"/> as a simulated process, and records a failure unless a hook uses the named <see cref="IProcess"/>
    /// member.
    /// </summary>
    public void Expect(string member, Action call, [CallerArgumentExpression(nameof(call))] string text = "")
    {
        _used.Clear();
        IProcess.Current = this;
        try
        {
            call();
        }
        catch (Exception) when (member is nameof(IProcess.Refuse) or nameof(IProcess.Exit))
        {
            // Expected: the hooks that call Refuse or Exit throw afterwards.
        }
        finally
        {
            IProcess.Current = null;
        }
        if (!_used.Contains(member))
            _failures.Add(text);
    }

    public override long GetTimestamp() => 0;

    public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch;

    ulong IProcess.NextRandom() => Use(0x0123_4567_89AB_CDEFUL);

    void IProcess.Queue(Action work) => Work = Use(work);

    IDisposable IProcess.StartTimer(Action callback, TimeSpan due, TimeSpan period)
    {
        Work = Use(callback);
        return Stream.Null;
    }

    ValueTask<Stream> IProcess.ConnectAsync(DnsEndPoint server, CancellationToken cancellationToken) => new(Use(Stream.Null));

    void IProcess.Block(Task until) => Use(until);

    void IProcess.Exit(int code) => Use(code);

    void IProcess.BuildsHost() => Use(true);

    void IProcess.TaskFailed(Task task) => Use(task);

    void IProcess.Logged(LogLevel level, Exception? exception, Func<string> text) => Use(text());

    Exception IProcess.Refuse(string what) => Use(new NotSupportedException(what));

    private T Use<T>(T result, [CallerMemberName] string member = "")
    {
        _used.Add(member);
        return result;
    }
}
