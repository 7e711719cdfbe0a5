namespace Quorate;

/// <summary>The error of an operation that a receiver has refused, because it has seen a higher fencing token. Do not retry.</summary>
/// <param name="resource">The name of the resource.</param>
/// <param name="token">The token that was refused.</param>
/// <param name="highestToken">The highest token that the receiver has seen for the resource.</param>
public sealed class StaleFencingTokenException(string resource, long token, long highestToken) : Exception(
    $"The fencing token {token} is stale for '{resource}', which has seen the token {highestToken}. "
    + "The lock or leadership has a new holder. Stop the work, and do not retry with this token.")
{
    /// <summary>The name of the resource.</summary>
    public string Resource { get; } = resource;

    /// <summary>The token that was refused.</summary>
    public long Token { get; } = token;

    /// <summary>The highest token that the receiver has seen for the resource.</summary>
    public long HighestToken { get; } = highestToken;
}
