using System.Diagnostics;
using System.Runtime.ExceptionServices;

namespace Quorate.Simulation.Programs;

/// <summary>Finds exceptions in tasks that user code does not await.</summary>
/// <remarks>
/// .NET reports an unobserved exception only when it garbage collects the task, which happens at a different time in each run. To stay
/// deterministic, this class records each exception's program and simulated time when it is thrown, and forces garbage collections at fixed
/// points in the run.
/// </remarks>
internal sealed class UnobservedExceptions : IDisposable
{
    private readonly int _thread = Environment.CurrentManagedThreadId;
    private readonly Func<(string Program, TrueTime At)?> _here;
    private readonly Lock _gate = new();
    private readonly Dictionary<Exception, Observation> _thrown = new(ReferenceEqualityComparer.Instance);
    private Observation? _first;
    private int _asked;

    /// <summary>An exception and where it was first thrown.</summary>
    private sealed record Observation(int Number, string Program, TrueTime At, Exception Problem);

    /// <summary>Starts recording thrown exceptions, until this instance is disposed. It must be called on the simulation thread.</summary>
    /// <param name="here">Returns the running program and the simulated time, or null if an exception thrown now should be ignored.</param>
    public UnobservedExceptions(Func<(string Program, TrueTime At)?> here)
    {
        _here = here;
        AppDomain.CurrentDomain.FirstChanceException += Thrown;
        TaskScheduler.UnobservedTaskException += Collected;
    }

    /// <summary>Returns the first unobserved exception, or null.</summary>
    /// <param name="held">
    /// The exceptions of failed tasks that programs still reference but have not awaited. Garbage collection cannot find these.
    /// </param>
    /// <param name="before">An exception in <paramref name="held"/> counts only if it was thrown before this time.</param>
    public TaskFailure? Find(IEnumerable<Exception> held, TrueTime before)
    {
        if (_asked < _thrown.Count)
        {
            _asked = _thrown.Count;
            GC.Collect();
            GC.WaitForPendingFinalizers();
        }
        lock (_gate)
        {
            foreach (var problem in held)
                if (_thrown.TryGetValue(problem, out var fault) && fault.At < before)
                    Consider(fault);
            return _first is null ? null : new(_first.Program, _first.At, _first.Problem);
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        AppDomain.CurrentDomain.FirstChanceException -= Thrown;
        TaskScheduler.UnobservedTaskException -= Collected;
    }

    private void Thrown(object? sender, FirstChanceExceptionEventArgs what)
    {
        if (Environment.CurrentManagedThreadId != _thread || _here() is not var (program, at))
            return;
        lock (_gate)
            _thrown.TryAdd(what.Exception, new(_thrown.Count, program, at, what.Exception));
    }

    /// <summary>Called when .NET garbage collects a failed task whose exception was never observed.</summary>
    private void Collected(object? sender, UnobservedTaskExceptionEventArgs what)
    {
        lock (_gate)
            foreach (var problem in what.Exception.Flatten().InnerExceptions)
                if (_thrown.TryGetValue(problem, out var fault))
                    Consider(fault);
    }

    /// <summary>
    /// Keeps the earliest unobserved exception. Ignores exceptions with no user method on their stack, such as a failed client request that
    /// nobody awaits.
    /// </summary>
    private void Consider(Observation fault)
    {
        if (fault.Number < (_first?.Number ?? int.MaxValue) && MethodNames.Of(new StackTrace(fault.Problem)) is not null)
            _first = fault;
    }
}
