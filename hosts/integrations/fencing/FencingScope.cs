namespace Quorate;

/// <summary>The fencing token of the current asynchronous flow, for HTTP requests and for Entity Framework Core.</summary>
/// <remarks>
/// A task keeps the token of the scope in which it was started, also after the scope was disposed. So work that is left over from an
/// earlier leadership never gets the token of a later leadership of the same process.
/// </remarks>
public sealed class FencingScope : IDisposable
{
    private static readonly AsyncLocal<FencingScope?> Current = new();

    private readonly FencingScope? _outer = Current.Value;
    private readonly long _token;

    private FencingScope(long token) => _token = token;

    /// <summary>The token of the innermost scope; null outside of all scopes.</summary>
    public static long? Token => Current.Value?._token;

    /// <summary>Begins a scope. Dispose it in the same method.</summary>
    /// <param name="token">The fencing token of a lock or leadership.</param>
    /// <exception cref="ArgumentOutOfRangeException">The token is negative.</exception>
    public static FencingScope Begin(long token)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(token);
        return Current.Value = new(token);
    }

    /// <summary>Ends the scope, and restores the token of the outer scope.</summary>
    public void Dispose()
    {
        if (Current.Value == this)
            Current.Value = _outer;
    }
}
