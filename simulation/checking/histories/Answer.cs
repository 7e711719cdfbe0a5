namespace Quorate.Simulation.Histories;

/// <summary>A decoded reply. Properties that do not apply to the request's opcode are null.</summary>
/// <param name="Error">The error in the header.</param>
/// <param name="Zxid">The zxid in the header.</param>
internal sealed record Answer(ErrorCode Error, Zxid Zxid)
{
    /// <summary>The path returned by a create or a sync.</summary>
    public string? Path { get; init; }

    /// <summary>The data returned by a getData or a reconfig. It is also null if the znode has null data.</summary>
    public byte[]? Data { get; init; }

    /// <summary>The Stat, if the reply has one.</summary>
    public Stat? Stat { get; init; }

    /// <summary>The names of children, the paths of ephemeral znodes, or identities as scheme:user, in any order.</summary>
    public IReadOnlyList<string>? Names { get; init; }

    /// <summary>The ACL returned by a getACL.</summary>
    public Acl? Acl { get; init; }

    /// <summary>The number returned by a getAllChildrenNumber.</summary>
    public int? Count { get; init; }

    /// <summary>The results of a multi or multiRead. Each carries the zxid of the enclosing reply.</summary>
    public IReadOnlyList<Answer>? Parts { get; init; }

    /// <inheritdoc/>
    public override string ToString() =>
        $"{Error} at {Zxid}" + (Path is null ? "" : $" {Path}") + (Data is null ? "" : $" {Data.Length} bytes")
        + (Stat is null ? "" : $" {Stat}") + (Names is null ? "" : $" [{string.Join(' ', Names)}]") + (Acl is null ? "" : $" {Acl}")
        + (Count is null ? "" : $" {Count}") + (Parts is null ? "" : $" ({string.Join("; ", Parts)})");
}
