namespace Quorate;

/// <summary>
/// The exception that is thrown when a receiver rejects an operation because it has seen a higher fencing token. Do not retry the
/// operation.
/// </summary>
/// <param name="resource">The name of the resource.</param>
/// <param name="token">The rejected token.</param>
/// <param name="highestToken">The highest token that the receiver has seen for the resource.</param>
public sealed class StaleFencingTokenException(string resource, long token, long highestToken) : Exception(
    $"The fencing token {token} is stale for '{resource}', which has already seen token {highestToken}. "
    + "The lock or leadership has a new holder. Stop working, and do not retry with this token.")
{
    /// <summary>Gets the name of the resource.</summary>
    public string Resource { get; } = resource;

    /// <summary>Gets the rejected token.</summary>
    public long Token { get; } = token;

    /// <summary>Gets the highest token that the receiver has seen for the resource.</summary>
    public long HighestToken { get; } = highestToken;
}
