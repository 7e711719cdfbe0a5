namespace Quorate;

/// <summary>Stores the highest fencing token of each resource, in a real database or, in chaos tests, a simulated one.</summary>
internal interface ITokenStore
{
    /// <summary>Records the given fencing token, and then runs the request. Requests for the same resource run one at a time.</summary>
    /// <exception cref="StaleFencingTokenException">The resource has seen a higher token.</exception>
    Task RunAsync(string resource, long token, Func<Task> request, CancellationToken cancellationToken);
}
