namespace Quorate;

/// <summary>
/// Provides an ambient fencing token, and the resource that it protects, to Entity Framework Core and HTTP requests in the current
/// asynchronous flow.
/// </summary>
/// <remarks>
/// A task keeps the token of the scope in which it started, even after that scope is disposed. Work left over from a previous leadership
/// therefore never picks up a newer token when the same process is reelected.
/// </remarks>
public sealed class FencingScope : IDisposable
{
    private static readonly AsyncLocal<FencingScope?> Current = new();

    private readonly FencingScope? _outer = Current.Value;
    private readonly string _resource;
    private readonly long _token;

    private FencingScope(string resource, long token) => (_resource, _token) = (resource, token);

    /// <summary>Gets the innermost scope's resource, or <see langword="null"/> if there is no active scope.</summary>
    public static string? Resource => Current.Value?._resource;

    /// <summary>Gets the innermost scope's token, or <see langword="null"/> if there is no active scope.</summary>
    public static long? Token => Current.Value?._token;

    /// <summary>Begins a scope. Dispose it in the same method.</summary>
    /// <param name="resource">
    /// The case-sensitive name of the protected resource. All holders of a lock must use the same name, and each lock needs its own. The
    /// lease's <c>Path</c> is a good choice; its <c>HolderPath</c> is not, because it differs for each holder. The name is not sent over
    /// HTTP, where the receiver chooses the resource.
    /// </param>
    /// <param name="token">The fencing token of a lock or leadership.</param>
    /// <exception cref="ArgumentException">The resource is empty.</exception>
    /// <exception cref="ArgumentOutOfRangeException">The token is negative.</exception>
    public static FencingScope Begin(string resource, long token)
    {
        ArgumentException.ThrowIfNullOrEmpty(resource);
        ArgumentOutOfRangeException.ThrowIfNegative(token);
        return Current.Value = new(resource, token);
    }

    /// <summary>Ends the scope and restores the enclosing scope.</summary>
    public void Dispose()
    {
        if (Current.Value == this)
            Current.Value = _outer;
    }
}
