extern alias Client;

using Client::Quorate;
using Quorate.Kernel.Trees;

namespace Quorate.Hosts.Http;

/// <summary>
/// Heuristics by which the web console recognizes service discovery znodes. They are needed because the server does not know under which
/// paths clients register their services.
/// </summary>
internal static class RegistryPaths
{
    private static readonly byte[] DefaultRoot = Encoding.UTF8.GetBytes(ServiceRegistry.DefaultRoot);

    /// <summary>
    /// Returns whether the given znode represents a service under Quorate's or Dubbo's default registry path. The service need not have any
    /// instances.
    /// </summary>
    public static bool IsService(Tree tree, int slot)
    {
        var path = tree.PathOf(slot);
        if (path.StartsWith("/dubbo/"u8))
            return path.EndsWith("/providers"u8);
        return slot != Tree.Root && tree.PathOf(tree.ParentOf(slot)).SequenceEqual(DefaultRoot);
    }

    /// <summary>
    /// Returns whether the given znode's parent is a service under a default registry path. Discovery clients treat every child of a
    /// service as one of its instances.
    /// </summary>
    public static bool IsInService(Tree tree, int slot) => slot != Tree.Root && IsService(tree, tree.ParentOf(slot));

    /// <summary>
    /// Guesses from its path and data whether the given ephemeral znode registers a service instance, even outside the default registry
    /// paths.
    /// </summary>
    public static bool LooksLikeInstance(Tree tree, int slot)
    {
        if (tree.ParentOf(slot) == Tree.Root || LockPaths.IsInQueue(tree, slot))
            return false;
        var data = tree.DataOf(slot, out _);
        var hasJsonAddress = data.IndexOf("\"endpoint\""u8) > 0 || data.IndexOf("\"address\""u8) > 0;
        var hasPlainAddress = IsInService(tree, slot) && data.Contains((byte)':');
        return hasJsonAddress || hasPlainAddress || LayoutOf(tree, slot) == ServiceLayout.Dubbo;
    }

    /// <summary>
    /// Returns the format in which to decode the given service instance znode: Dubbo's or Quorate's. The decoder for Quorate's format also
    /// reads Curator's entries.
    /// </summary>
    public static ServiceLayout LayoutOf(Tree tree, int slot)
    {
        var isProvider = tree.PathOf(tree.ParentOf(slot)).EndsWith("/providers"u8) && tree.NameOf(slot).IndexOf("%3A%2F%2F"u8) > 0;
        return isProvider ? ServiceLayout.Dubbo : ServiceLayout.Quorate;
    }
}
