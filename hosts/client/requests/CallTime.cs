namespace Quorate;

/// <summary>Overrides the start time of a request's timeout, which by default is when the request method is called.</summary>
/// <remarks>
/// Connections and recipes make their requests with the public methods of <see cref="QuorateSession"/>. These submit a request before they
/// return, so a thread-static variable can carry the start time, and the methods need no internal overloads. It does not flow across an
/// await.
/// </remarks>
internal static class CallTime
{
    /// <summary>The instant for the requests that this thread submits now; null for the current time.</summary>
    [field: ThreadStatic]
    public static Instant? Current { get; private set; }

    /// <summary>
    /// Submits a request that never times out, such as a recipe's cleanup or a request that is part of an unbounded wait.
    /// </summary>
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
