namespace Quorate;

/// <summary>Provides an ambient fencing token to HTTP requests and Entity Framework Core in the current asynchronous flow.</summary>
/// <remarks>
/// A task keeps the token of the scope in which it started, even after that scope is disposed. Work left over from a previous leadership
/// therefore never picks up a newer token when the same process is reelected.
/// </remarks>
public sealed class FencingScope : IDisposable
{
    private static readonly AsyncLocal<FencingScope?> Current = new();

    private readonly FencingScope? _outer = Current.Value;
    private readonly long _token;

    private FencingScope(long token) => _token = token;

    /// <summary>Gets the innermost scope's token, or <see langword="null"/> if there is no active scope.</summary>
    public static long? Token => Current.Value?._token;

    /// <summary>Begins a scope. Dispose it in the same method.</summary>
    /// <param name="token">The fencing token of a lock or leadership.</param>
    /// <exception cref="ArgumentOutOfRangeException">The token is negative.</exception>
    public static FencingScope Begin(long token)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(token);
        return Current.Value = new(token);
    }

    /// <summary>Ends the scope and restores the enclosing scope's token.</summary>
    public void Dispose()
    {
        if (Current.Value == this)
            Current.Value = _outer;
    }
}
