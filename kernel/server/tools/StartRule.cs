using Quorate.Kernel.Consensus;
using Quorate.Kernel.Members;

namespace Quorate.Kernel;

/// <summary>The rule by which a server finds its id and its addresses at startup (docs/design/autopilot.md#the-own-line).</summary>
internal static class StartRule
{
    /// <summary>Returns the server line with which a server starts; null if it has none, and must refuse to start.</summary>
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
    /// Returns the line with the given id or, without an id, the only line that matches the host name. Kubernetes pods differ only in their
    /// host names.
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
