namespace Quorate;

/// <summary>
/// The rule for <c>QuorateClient:Credential</c>. It belongs to the default connection's cluster, and no other cluster receives it.
/// </summary>
internal static class SharedCredential
{
    private const string Section = OptionsBinding.Section;

    /// <summary>Removes the inherited credential from a connection to another cluster.</summary>
    /// <param name="options">The final options of a connection that is not the unkeyed one.</param>
    /// <param name="settings">The configuration.</param>
    /// <param name="unkeyed">The connection string of the unkeyed connection; null if there is none, or if it is unknown.</param>
    /// <param name="others">The names of the connections that the credential may be meant for if there is no default connection.</param>
    /// <exception cref="InvalidOperationException">The credential could be meant for several clusters.</exception>
    public static void Confine(QuorateOptions options, IConfiguration settings, string? unkeyed, IEnumerable<string> others)
    {
        var name = options.ConnectionName;
        var isDefault = unkeyed is null && name.Equals(OptionsBinding.DefaultConnectionName, StringComparison.OrdinalIgnoreCase);
        if (!options.IsCredentialInherited || isDefault)
            return;
        if ((unkeyed ?? Configured(settings, OptionsBinding.DefaultConnectionName)) is { } home)
        {
            if (!ShareServer(options.ConnectionString, home))
                options.Credential = null;
            return;
        }
        if (others.FirstOrDefault(IsRival) is { } rival)
            throw new InvalidOperationException($"{Section}:Credential could be meant for the connection '{name}' or for '{rival}'. "
                + $"Set {Section}:{name}:Credential instead.");

        bool IsRival(string other) => !other.Equals(name, StringComparison.OrdinalIgnoreCase)
            && settings[$"{Section}:{other}:{nameof(options.Credential)}"] is null
            && !ShareServer(options.ConnectionString, Configured(settings, other));
    }

    /// <summary>Returns the names of the connection strings that could be those of a cluster.</summary>
    public static IEnumerable<string> ClustersIn(IConfiguration settings) =>
        settings.GetSection("ConnectionStrings").GetChildren().Where(static it => Servers(it.Value).Any()).Select(static it => it.Key);

    private static string? Configured(IConfiguration settings, string name) =>
        settings.GetConnectionString(name) ?? settings[$"{Section}:{name}:ConnectionString"] ?? settings[$"{Section}:ConnectionString"];

    private static bool ShareServer(string one, string? other) =>
        Servers(one).Intersect(Servers(other), StringComparer.OrdinalIgnoreCase).Any();

    private static IEnumerable<string> Servers(string? connectionString)
    {
        try
        {
            return ConnectionString.Parse(connectionString!).Servers.Select(static server => server.ToString());
        }
        catch (ArgumentException)
        {
            return [];   // It belongs to another product, or its connection reports the error.
        }
    }
}
