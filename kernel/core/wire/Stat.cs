namespace Quorate;

/// <summary>Represents a znode's client-visible metadata (68 bytes on the wire). Times are in milliseconds since the Unix epoch.</summary>
/// <remarks>
/// All values are as seen by clients: <see cref="Cversion"/> counts child creations and deletions, and <see cref="EphemeralOwner"/> is 0
/// for containers and TTL znodes.
/// </remarks>
public readonly record struct Stat
{
    /// <summary>Gets or initializes the zxid that created the znode.</summary>
    public required Zxid Czxid { get; init; }
    /// <summary>Gets or initializes the zxid that last changed the data.</summary>
    public required Zxid Mzxid { get; init; }
    /// <summary>Gets or initializes the time the znode was created.</summary>
    public required long Ctime { get; init; }
    /// <summary>Gets or initializes the time the data was last modified.</summary>
    public required long Mtime { get; init; }
    /// <summary>Gets or initializes the number of changes to the data.</summary>
    public required int Version { get; init; }
    /// <summary>Gets or initializes the number of child creations and deletions.</summary>
    public required int Cversion { get; init; }
    /// <summary>Gets or initializes the number of changes to the ACL.</summary>
    public required int Aversion { get; init; }
    /// <summary>Gets or initializes the session that owns the znode, or 0 if the znode is not ephemeral.</summary>
    public required SessionId EphemeralOwner { get; init; }
    /// <summary>Gets or initializes the data length, or 0 if the data is <see langword="null"/>.</summary>
    public required int DataLength { get; init; }
    /// <summary>Gets or initializes the number of direct children.</summary>
    public required int NumChildren { get; init; }
    /// <summary>Gets or initializes the zxid that last created or deleted a child.</summary>
    public required Zxid Pzxid { get; init; }

    /// <summary>Serializes the Stat in its 68-byte wire format.</summary>
    internal void Write(JuteWriter writer)
    {
        writer.Long(Czxid.Value);
        writer.Long(Mzxid.Value);
        writer.Long(Ctime);
        writer.Long(Mtime);
        writer.Int(Version);
        writer.Int(Cversion);
        writer.Int(Aversion);
        writer.Long(EphemeralOwner.Value);
        writer.Int(DataLength);
        writer.Int(NumChildren);
        writer.Long(Pzxid.Value);
    }

    /// <summary>Deserializes a Stat from its 68-byte wire format.</summary>
    internal static Stat Read(scoped ref JuteReader reader) => new()
    {
        Czxid = new(reader.Long()),
        Mzxid = new(reader.Long()),
        Ctime = reader.Long(),
        Mtime = reader.Long(),
        Version = reader.Int(),
        Cversion = reader.Int(),
        Aversion = reader.Int(),
        EphemeralOwner = new(reader.Long()),
        DataLength = reader.Int(),
        NumChildren = reader.Int(),
        Pzxid = new(reader.Long()),
    };
}
