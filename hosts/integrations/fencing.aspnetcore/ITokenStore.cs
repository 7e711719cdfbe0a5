namespace Quorate;

/// <summary>Stores the highest fencing token of each resource, in a real database or, in chaos tests, a simulated one.</summary>
internal interface ITokenStore
{
    /// <summary>Records a token, and runs its request while no other request of the resource runs.</summary>
    /// <exception cref="StaleFencingTokenException">The resource has seen a higher token.</exception>
    Task RunAsync(string resource, long token, Func<Task> request, CancellationToken cancellationToken);
}
