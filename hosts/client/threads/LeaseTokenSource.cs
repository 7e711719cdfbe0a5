namespace Quorate;

/// <summary>The source of a token for the holder of a lease. One thread can cancel the token, and another run its callbacks.</summary>
/// <remarks>
/// <see cref="CancellationTokenSource.Cancel()"/> runs the callbacks on its caller's thread, so one that blocks would keep the tokens of
/// other leases uncancelled. <see cref="CancellationTokenSource.CancelAsync"/> runs them in the thread pool, which may be starved. .NET has
/// no public way to choose the thread, so this class calls the two private halves of CancelAsync. On a runtime without them, the token is
/// cancelled when its callbacks begin.
/// <para>The source has no timer, and is never disposed: that would drop the callbacks that have not run yet.</para>
/// </remarks>
internal sealed class LeaseTokenSource : CancellationTokenSource
{
    private static readonly bool HasHalves = ProbeHalves();

    private readonly TaskCompletionSource _callbacksReturned = new();

    /// <summary>Completes when the token is cancelled and all its callbacks have returned.</summary>
    public Task CallbacksReturned => _callbacksReturned.Task;

    /// <summary>
    /// Cancels the token without running its callbacks. Returns whether the caller must arrange a call to <see cref="RunCallbacks"/>.
    /// </summary>
    public bool TrySignal() => HasHalves ? TransitionToCancellationRequested(this) : !IsCancellationRequested;

    /// <summary>Runs the callbacks, after <see cref="TrySignal"/> has returned true.</summary>
    /// <exception cref="AggregateException">Callbacks have thrown. All have run.</exception>
    public void RunCallbacks()
    {
        try
        {
            if (HasHalves)
                ExecuteCallbackHandlers(this, throwOnFirstException: false);
            else
                Cancel();
        }
        finally
        {
            _callbacksReturned.TrySetResult();
        }
    }

    private static bool ProbeHalves()
    {
        using var source = new CancellationTokenSource();
        using var linked = CreateLinkedTokenSource(source.Token);
        try
        {
            var isSignalledAlone = TransitionToCancellationRequested(source) && !linked.IsCancellationRequested;
            ExecuteCallbackHandlers(source, throwOnFirstException: false);
            return isSignalledAlone && linked.IsCancellationRequested;
        }
        catch (MissingMethodException)
        {
            return false;
        }
    }

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern bool TransitionToCancellationRequested(CancellationTokenSource source);

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern void ExecuteCallbackHandlers(CancellationTokenSource source, bool throwOnFirstException);
}
