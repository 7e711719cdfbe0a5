namespace Quorate;

/// <summary>The ACL of znodes that are created without one, or the reason why there is none. Exactly one of the two is set.</summary>
/// <remarks>Servers do not inherit ACLs, so an open znode in a private chroot would be accessible to everyone who knows its path.</remarks>
internal sealed record InheritedAcl(IReadOnlyList<AclRule>? Entries, string? Obstacle = null)
{
    /// <summary>What recipes do with their own znodes.</summary>
    private const Permissions Needed = Permissions.Create | Permissions.Delete | Permissions.Read | Permissions.Write;

    public static InheritedAcl Unreadable { get; } = new(null, "this client may not read it");

    public static InheritedAcl Outdated { get; } = new(null, "it has just changed");

    /// <summary>Decides from the chroot's ACL, which the session has read. Returns null if that takes the session's identities.</summary>
    public static InheritedAcl? Of(IReadOnlyList<AclRule> chroot)
    {
        if (chroot.Any(static rule => rule.Scheme == "world"))
            return new(AclRule.Open);
        if (chroot.Any(static rule => rule.Scheme == "digest" && rule.Id.EndsWith(":x", StringComparison.Ordinal)))
            return new(null, "its digests are masked, because this client lacks the admin permission");
        // The session was allowed to read the ACL, so one of the entries applies to it.
        return chroot.All(static rule => rule.Permissions.HasFlag(Needed)) ? new(chroot) : null;
    }

    /// <summary>Decides from a private chroot's ACL and the session's identities.</summary>
    public static InheritedAcl Of(IReadOnlyList<AclRule> chroot, IReadOnlyList<QuorateIdentity> identities)
    {
        var granted = chroot.Where(rule => identities.Any(identity => Applies(rule, identity)))
            .Aggregate(Permissions.None, static (sum, rule) => sum | rule.Permissions);
        var isSuperuser = identities.Any(static identity => identity.Scheme == "super");
        return isSuperuser || granted.HasFlag(Needed)
            ? new(chroot)
            : new(null, "it would not let this client create, delete, read and write its own znodes");
    }

    private static bool Applies(AclRule rule, QuorateIdentity identity) => rule.Scheme == identity.Scheme && rule.Scheme switch
    {
        "digest" => rule.Id.StartsWith($"{identity.Id}:", StringComparison.Ordinal),
        "ip" when IPAddress.TryParse(identity.Id, out var address) =>
            IPNetwork.TryParse(rule.Id, out var network) ? network.Contains(address)
            : IPAddress.TryParse(rule.Id, out var single) && single.Equals(address),
        _ => rule.Id == identity.Id,
    };
}
