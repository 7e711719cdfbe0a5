extern alias Client;

using Client::Quorate;
using Quorate.Kernel.Trees;

namespace Quorate.Hosts.Http;

/// <summary>
/// The heuristics by which the web console recognizes services. A server does not know where clients keep their registries.
/// </summary>
internal static class RegistryPaths
{
    private static readonly byte[] DefaultRoot = Encoding.UTF8.GetBytes(ServiceRegistry.DefaultRoot);

    /// <summary>Returns whether a znode is a service in the default root of Quorate or of Dubbo, even without instances.</summary>
    public static bool IsService(Tree tree, int slot)
    {
        var path = tree.PathOf(slot);
        if (path.StartsWith("/dubbo/"u8))
            return path.EndsWith("/providers"u8);
        return slot != Tree.Root && tree.PathOf(tree.ParentOf(slot)).SequenceEqual(DefaultRoot);
    }

    /// <summary>Returns whether a znode is a child of a service in a default root. Clients treat every such child as an instance.</summary>
    public static bool IsInService(Tree tree, int slot) => slot != Tree.Root && IsService(tree, tree.ParentOf(slot));

    /// <summary>Returns whether an ephemeral znode looks like an instance, wherever it is. It reads path and data.</summary>
    public static bool LooksLikeInstance(Tree tree, int slot)
    {
        if (tree.ParentOf(slot) == Tree.Root)
            return false;
        var data = tree.DataOf(slot, out _);
        var hasJsonAddress = data.IndexOf("\"endpoint\""u8) > 0 || data.IndexOf("\"address\""u8) > 0;
        var hasPlainAddress = IsInService(tree, slot) && data.Contains((byte)':');
        return hasJsonAddress || hasPlainAddress || LayoutOf(tree, slot) == ServiceLayout.Dubbo;
    }

    /// <summary>Returns the layout with which to decode an instance. Quorate's layout also reads Curator's entries.</summary>
    public static ServiceLayout LayoutOf(Tree tree, int slot)
    {
        var isProvider = tree.PathOf(tree.ParentOf(slot)).EndsWith("/providers"u8) && tree.NameOf(slot).IndexOf("%3A%2F%2F"u8) > 0;
        return isProvider ? ServiceLayout.Dubbo : ServiceLayout.Quorate;
    }
}
