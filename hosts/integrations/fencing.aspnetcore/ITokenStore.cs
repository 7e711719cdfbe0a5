namespace Quorate;

/// <summary>The highest tokens of a web service: in a database, or in its model during a chaos test.</summary>
internal interface ITokenStore
{
    /// <summary>Records a token, and runs its request while no other request of the resource runs.</summary>
    /// <exception cref="StaleFencingTokenException">The resource has seen a higher token.</exception>
    Task RunAsync(string resource, long token, Func<Task> request, CancellationToken cancellationToken);
}
