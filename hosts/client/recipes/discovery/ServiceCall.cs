namespace Quorate;

/// <summary>Represents a call to a service instance. The call counts as outstanding until it is disposed.</summary>
public sealed class ServiceCall : IDisposable
{
    private readonly SharedView _view;
    private readonly Call<ServiceInstance> _call;
    private bool _isReported, _isDisposed;

    internal ServiceCall(SharedView view, Call<ServiceInstance> call) => (_view, _call, Instance, IsSuspect, IsTrial) =
        (view, call, call.Callee.Listing.Value, call.Callee.Presence == Presence.Suspect, call.IsTrial);

    /// <summary>Gets the instance to call.</summary>
    public ServiceInstance Instance { get; }

    /// <summary>
    /// Gets a value indicating whether the instance is no longer registered. Another process may have taken over its address, so use an
    /// existing connection, or TLS that verifies the service name.
    /// </summary>
    public bool IsSuspect { get; }

    /// <summary>Gets a value indicating whether this call probes an ejected instance to see if it has recovered.</summary>
    public bool IsTrial { get; }

    /// <summary>Reports the outcome of the call. Only the first report counts. Do not report a call that you cancelled.</summary>
    public void Report(CallOutcome outcome)
    {
        if (!Interlocked.Exchange(ref _isReported, true))
            _view.Report(_call, outcome);
    }

    /// <summary>Marks the call as finished.</summary>
    public void Dispose()
    {
        if (!Interlocked.Exchange(ref _isDisposed, true))
            _view.End(_call);
    }
}
