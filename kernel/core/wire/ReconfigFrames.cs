namespace Quorate.Kernel.Wire;

/// <summary>The body of a reconfig request, which either adds and removes members or replaces the whole membership.</summary>
internal readonly ref struct ReconfigRequest
{
    /// <summary>The servers to add, separated by commas; empty if null.</summary>
    public ReadOnlySpan<byte> Joining { get; private init; }
    /// <summary>The ids of the servers to remove, separated by commas; empty if null.</summary>
    public ReadOnlySpan<byte> Leaving { get; private init; }
    /// <summary>The complete new membership; empty if null.</summary>
    public ReadOnlySpan<byte> Members { get; private init; }
    /// <summary>The required version of the current configuration; −1 for any.</summary>
    public long Version { get; private init; }

    public static ReconfigRequest Read(scoped ref JuteReader reader) => new()
    {
        Joining = reader.Buffer(out _),
        Leaving = reader.Buffer(out _),
        Members = reader.Buffer(out _),
        Version = reader.Long(),
    };
}
