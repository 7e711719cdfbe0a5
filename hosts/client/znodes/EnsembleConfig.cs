namespace Quorate;

/// <summary>Represents the cluster membership as listed in <c>/zookeeper/config</c>.</summary>
/// <param name="Servers">The members.</param>
/// <param name="Version">
/// The configuration version, which increases with every change. Assign it to <see cref="EnsembleChange.Version"/> to make a change
/// conditional on this version.
/// </param>
/// <param name="Stat">The Stat of the znode.</param>
public sealed record EnsembleConfig(IReadOnlyList<EnsembleServer> Servers, long Version, Stat Stat)
{
    internal const string Path = "/zookeeper/config";

    private const string ServerKey = "server.", VersionKey = "version=";

    internal static EnsembleConfig Read(in ServerReply answer, ref JuteReader reader)
    {
        var reply = DataReply.Read(ref reader);
        var servers = new List<EnsembleServer>();
        long version = 0;
        foreach (var line in Encoding.UTF8.GetString(reply.Data).Split('\n', StringSplitOptions.TrimEntries))
        {
            var equals = line.IndexOf('=', StringComparison.Ordinal);
            if (line.StartsWith(VersionKey, StringComparison.Ordinal))
                _ = long.TryParse(line.AsSpan(VersionKey.Length), NumberStyles.HexNumber, CultureInfo.InvariantCulture, out version);
            else if (equals > 0 && line.StartsWith(ServerKey, StringComparison.Ordinal) &&
                int.TryParse(
                    line.AsSpan(ServerKey.Length, equals - ServerKey.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var id))
                servers.Add(new(id, line[(equals + 1)..]));
        }
        return new(servers, version, reply.Stat);
    }
}

/// <summary>Represents a cluster member.</summary>
/// <param name="Id">The member's ID.</param>
/// <param name="Address">The member's addresses and role, as in zoo.cfg: <c>host:2888:3888:participant;0.0.0.0:2181</c>.</param>
public readonly record struct EnsembleServer(int Id, string Address)
{
    /// <summary>Returns the member's line in zoo.cfg.</summary>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"server.{Id}={Address}");
}

/// <summary>Represents a cluster membership change: either the members to add and remove, or a complete new member list.</summary>
public sealed record EnsembleChange
{
    /// <summary>Gets or initializes the members to add, or whose address or role should change.</summary>
    public IReadOnlyList<EnsembleServer> Joining { get; init; } = [];

    /// <summary>Gets or initializes the IDs of the members to remove.</summary>
    public IReadOnlyList<int> Leaving { get; init; } = [];

    /// <summary>
    /// Gets or initializes the complete new list of members, or <see langword="null"/> if <see cref="Joining"/> and <see cref="Leaving"/>
    /// describe the change.
    /// </summary>
    public IReadOnlyList<EnsembleServer>? Members { get; init; }

    /// <summary>Gets or initializes the expected <see cref="EnsembleConfig.Version"/>, or −1 to match any version.</summary>
    public long Version { get; init; } = -1;

    internal void Write(JuteWriter writer)
    {
        if (Members is null == (Joining.Count + Leaving.Count == 0))
            throw new ArgumentException("An EnsembleChange must specify either the joining and leaving members or the full member list.");
        RequestRecord.Reconfig(
            writer,
            Encoding.UTF8.GetBytes(string.Join(',', Joining)),
            Encoding.UTF8.GetBytes(string.Join(',', Leaving.Select(static id => id.ToString(CultureInfo.InvariantCulture)))),
            Encoding.UTF8.GetBytes(string.Join(',', Members ?? [])),
            Version);
    }
}
