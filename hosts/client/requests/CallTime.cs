namespace Quorate;

/// <summary>The instant from which the timeout of a request counts, where that is not the call of its method.</summary>
/// <remarks>
/// Connections and recipes make their requests with the public methods of <see cref="QuorateSession"/>. These submit a request before they
/// return, so a variable of the thread can carry the instant, and the methods need no internal twins. It does not flow across an await.
/// </remarks>
internal static class CallTime
{
    /// <summary>The instant for the requests that this thread submits now; null for the current time.</summary>
    [field: ThreadStatic]
    public static Instant? Current { get; private set; }

    /// <summary>Makes a request that never times out: the clean-up of a recipe, or a step of a wait.</summary>
    public static T WithoutTimeout<T>(Func<T> request) => Since(Instant.Never, static request => request(), request);

    /// <summary>Makes a request whose caller has waited since <paramref name="calledAt"/>.</summary>
    public static T Since<TArgument, T>(Instant calledAt, Func<TArgument, T> request, TArgument argument)
    {
        var outer = Current;
        Current = calledAt;
        try
        {
            return request(argument);
        }
        finally
        {
            Current = outer;
        }
    }
}
