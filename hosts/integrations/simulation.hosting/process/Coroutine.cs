using System.Runtime.ExceptionServices;

namespace Quorate.Simulation.Applications;

/// <summary>
/// A dedicated thread for application steps that may block. It runs only while its caller's thread waits, so the simulation never executes
/// on two threads simultaneously.
/// </summary>
internal sealed class Coroutine : IDisposable
{
    /// <summary>How many times a step is interrupted after the simulation has ended, before its thread is abandoned.</summary>
    private const int InterruptionsMax = 100;

    private readonly SemaphoreSlim _resumed = new(0), _yielded = new(0);
    private readonly ApplicationProcess _process;
    private readonly Thread _thread;
    private Action? _step;
    private ExceptionDispatchInfo? _failure;
    private bool _hasStarted, _isDisposed;
    private int _interruptions;

    public Coroutine(ApplicationProcess process)
    {
        _process = process;
        _thread = new(Loop) { IsBackground = true, Name = $"Quorate world: {process.Name}" };
    }

    /// <summary>The coroutine of this thread, or null.</summary>
    [field: ThreadStatic]
    public static Coroutine? Current { get; private set; }

    public bool IsIdle => _step is null;

    /// <summary>
    /// Runs the given step on the coroutine's thread until it completes or suspends. Rethrows any exception on the calling thread.
    /// </summary>
    public void Run(Action step)
    {
        _step = step;
        Resume();
    }

    /// <summary>Continues the suspended step until it ends or is suspended again.</summary>
    public void Resume()
    {
        SwitchToThread();
        _failure?.Throw();
    }

    /// <summary>
    /// Called by the running step to pause itself and hand control back to the caller of <see cref="Run"/> or <see cref="Resume"/>.
    /// </summary>
    /// <exception cref="ThreadInterruptedException">The world has ended. Only an exception can free the thread.</exception>
    public void Suspend()
    {
        // A loop that catches every exception would spin forever, so after InterruptionsMax its thread is parked permanently.
        if (!_isDisposed || ++_interruptions > InterruptionsMax)
            Switch(_yielded, _resumed);
        if (_isDisposed)
            throw new ThreadInterruptedException($"The simulated world for {_process.Name} has ended.");
    }

    /// <summary>
    /// Stops the thread by unwinding any suspended step. That step's finally blocks run now, after the simulation has ended, so they cannot
    /// affect its result.
    /// </summary>
    public void Dispose()
    {
        _isDisposed = true;
        SwitchToThread();
    }

    private void SwitchToThread()
    {
        _process.WorldThread.Id = _thread.ManagedThreadId;
        Switch(_resumed, _yielded);
        _process.WorldThread.Id = Environment.CurrentManagedThreadId;
    }

    /// <summary>
    /// Wakes the other thread and waits for it. Clears the current process meanwhile, so that the hooks do not treat the wait as
    /// application code.
    /// </summary>
    private void Switch(SemaphoreSlim other, SemaphoreSlim own)
    {
        ApplicationProcess.Current = null;
        if (_hasStarted)
            other.Release();
        else
        {
            _hasStarted = true;
            _thread.UnsafeStart();
        }
        own.Wait();
        ApplicationProcess.Current = _process;
    }

    private void Loop()
    {
        Current = this;
        ApplicationProcess.Current = _process;
        while (!_isDisposed)
        {
            try
            {
                _failure = null;
                _step!();
            }
            catch (Exception problem)
            {
                _failure = ExceptionDispatchInfo.Capture(problem);
            }
            _step = null;
            if (!_isDisposed)
                Switch(_yielded, _resumed);
        }
        ApplicationProcess.Current = null;
        _yielded.Release();
    }
}
