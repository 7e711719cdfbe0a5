namespace Quorate;

/// <summary>A call of an instance. It counts as outstanding until it is disposed.</summary>
public sealed class ServiceCall : IDisposable
{
    private readonly SharedView _view;
    private readonly Call<ServiceInstance> _call;
    private bool _isReported, _isDisposed;

    internal ServiceCall(SharedView view, Call<ServiceInstance> call) => (_view, _call, Instance, IsSuspect, IsTrial) =
        (view, call, call.Callee.Listing.Value, call.Callee.Presence == Presence.Suspect, call.IsTrial);

    /// <summary>The instance to call.</summary>
    public ServiceInstance Instance { get; }

    /// <summary>
    /// Whether the instance is no longer registered. Another program may have its address, so use an open connection, or TLS that checks
    /// the name of the service.
    /// </summary>
    public bool IsSuspect { get; }

    /// <summary>Whether the instance is ejected, and this call is to find out whether it works again.</summary>
    public bool IsTrial { get; }

    /// <summary>Reports the outcome. Only the first report counts. Report nothing for a call that you have cancelled.</summary>
    public void Report(CallOutcome outcome)
    {
        if (!Interlocked.Exchange(ref _isReported, true))
            _view.Report(_call, outcome);
    }

    /// <summary>Ends the call.</summary>
    public void Dispose()
    {
        if (!Interlocked.Exchange(ref _isDisposed, true))
            _view.End(_call);
    }
}
