namespace Quorate;

/// <summary>Identifies a client session; 0 means no session.</summary>
public readonly record struct SessionId(long Value)
{
    /// <summary>No session.</summary>
    public static readonly SessionId None;

    /// <summary>Returns the ID in ZooKeeper's format: hexadecimal with a 0x prefix.</summary>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"0x{Value:x}");
}
