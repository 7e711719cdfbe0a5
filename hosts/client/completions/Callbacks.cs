using System.Runtime.ExceptionServices;

namespace Quorate;

/// <summary>Calls the application's callbacks and catches their exceptions.</summary>
/// <param name="failed">
/// Receives the exceptions. If null, they are thrown again on another thread, unhandled, as from a timer's callback.
/// </param>
/// <param name="transport">Runs the work that throws them again.</param>
internal sealed class Callbacks(Action<Exception>? failed, ClientTransport transport)
{
    /// <summary>Calls all callbacks, even if some of them throw.</summary>
    public void Call<T>(Action<T>? callbacks, T what)
    {
        foreach (var callback in Delegate.EnumerateInvocationList(callbacks))
            try
            {
                callback(what);
            }
            catch (Exception problem)
            {
                Report(problem);
            }
    }

    /// <summary>Reports an exception that a callback has thrown.</summary>
    public void Report(Exception problem)
    {
        if (failed is null)
        {
            transport.Run(new Rethrow(problem));
            return;
        }
        try
        {
            failed(problem);
        }
        catch (Exception another)
        {
            transport.Run(new Rethrow(another));
        }
    }

    private sealed class Rethrow(Exception problem) : IThreadPoolWorkItem
    {
        void IThreadPoolWorkItem.Execute() => ExceptionDispatchInfo.Throw(problem);
    }
}
