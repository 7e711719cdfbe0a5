using Quorate.Kernel.Consensus;
using Quorate.Kernel.Members;

namespace Quorate.Kernel;

/// <summary>
/// Determines at startup which <c>server.N</c> line describes this server, and therefore its id and addresses
/// (docs/design/autopilot.md#the-own-line).
/// </summary>
internal static class StartRule
{
    /// <summary>
    /// Finds this server's own <c>server.N</c> line in the configuration or, failing that, in the membership stored in its data directory.
    /// Returns null if there is none, in which case the server must not start.
    /// </summary>
    /// <param name="configured">The server lines of the configuration.</param>
    /// <param name="id">The id that the operator has given the server; null for none.</param>
    /// <param name="hostName">The name of the machine.</param>
    /// <param name="readFolder">Reads the data directory. It is called only if the configuration has no line for the server.</param>
    public static EnsembleMember? FindOwnLine(
        IReadOnlyList<EnsembleMember> configured, ServerId? id, string hostName, Func<FolderMembers> readFolder)
    {
        if (Select(configured, id, hostName) is { } own)
            return own;

        var folder = readFolder();
        var missing = folder.Lines().FindAll(named => !configured.Exists(line => line.Id == named.Id));
        if (Select(missing, id, hostName) is { } selected)
            return selected;
        if (id is not null)
            return null;
        var withOwnDiskId = folder.Lines().FindAll(named => folder.HasOwnDiskId(named.Id));
        return withOwnDiskId is [var owner] && missing.Contains(owner) ? owner : null;
    }

    /// <summary>
    /// Returns the server line with the given id. Without an id, returns the only line that matches the host name, so that Kubernetes pods
    /// can share one configuration. Returns null unless exactly one line matches.
    /// </summary>
    private static EnsembleMember? Select(IReadOnlyList<EnsembleMember> lines, ServerId? id, string hostName)
    {
        var found = lines.FindAll(line => id is null ? IsOnHost(line, hostName) : line.Id == id);
        return found is [var only] ? only : null;
    }

    private static bool IsOnHost(EnsembleMember line, string hostName)
    {
        var host = HostName.Of(line.PeerAddress);
        return !HostName.IsLoopback(host) && $"{host}.".StartsWith($"{hostName}.", StringComparison.OrdinalIgnoreCase);
    }
}
