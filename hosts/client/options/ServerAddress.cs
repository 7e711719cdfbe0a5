namespace Quorate;

/// <summary>The address of a server's client port.</summary>
/// <param name="Host">A host name or IP address. Host names are resolved on every connection attempt.</param>
/// <param name="Port">The port, 1 to 65535.</param>
internal readonly record struct ServerAddress(string Host, int Port)
{
    /// <inheritdoc/>
    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{(Host.Contains(':', StringComparison.Ordinal) ? $"[{Host}]" : Host)}:{Port}");
}
