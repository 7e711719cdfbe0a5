namespace Quorate;

/// <summary>The id of a client session; 0 is none.</summary>
public readonly record struct SessionId(long Value)
{
    /// <summary>No session.</summary>
    public static readonly SessionId None;

    /// <summary>Returns ZooKeeper's format: hexadecimal with 0x.</summary>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"0x{Value:x}");
}
