using System.Globalization;
using System.Text;
using Quorate.Kernel.Wire;

namespace Quorate.Kernel.Importing;

/// <summary>The entries of imported ACLs with which no client can authenticate, or only with SASL. Alone, they permit nothing.</summary>
internal static class UnusableAcls
{
    /// <summary>Finds the identities of such entries, in alphabetical order.</summary>
    public static IReadOnlyList<UnusableIdentity> In(ImportedTree tree)
    {
        var found = new SortedDictionary<string, UnusableIdentity>(StringComparer.Ordinal);
        var ofAcl = new Dictionary<ReadOnlyMemory<byte>, List<string>>(ByteStringComparer.Instance);   // most znodes share a few lists
        foreach (var node in tree.Nodes)
        {
            if (!ofAcl.TryGetValue(node.Acl, out var identities))
                ofAcl.Add(node.Acl, identities = Identities(node.AclList));
            foreach (var identity in identities)
                found[identity] = found.TryGetValue(identity, out var known)
                    ? known with { Znodes = known.Znodes + 1 }
                    : new(identity, 1, node.Path.IsEmpty ? "/" : Encoding.UTF8.GetString(node.Path.Span));
        }
        var list = new List<UnusableIdentity>(found.Count);
        foreach (var (_, identity) in found)
            list.Add(identity);
        return list;
    }

    /// <summary>Explains such entries to the operator; null if there are none.</summary>
    public static string? Note(IReadOnlyList<UnusableIdentity> identities)
    {
        if (identities.Count == 0)
            return null;
        var count = identities.Count.ToString(CultureInfo.InvariantCulture);
        return $"The ACLs contain {count} identities that need a setting or are not supported. Those of the scheme sasl grant "
            + $"nothing until "
            + "clients can authenticate with SASL (java.security.auth.login.config). Those of other schemes grant nothing to any client: "
            + "change the ACLs in ZooKeeper before the import, or afterwards as the superuser.";
    }

    private static List<string> Identities(AclList acl)
    {
        var identities = new List<string>();
        foreach (var entry in acl)
            if (!Schemes.IsInLists(entry.Scheme)
                && $"{Encoding.UTF8.GetString(entry.Scheme)}:{Encoding.UTF8.GetString(entry.Id)}" is var identity
                && !identities.Contains(identity))
                identities.Add(identity);
        return identities;
    }
}
