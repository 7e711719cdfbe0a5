namespace Quorate;

/// <summary>Writes the records of the three create requests.</summary>
internal static class CreateRecords
{
    /// <summary>Returns the request that creates a znode of a kind.</summary>
    /// <exception cref="ArgumentException">The kind does not allow a time to live.</exception>
    public static OpCode OperationOf(ZnodeKind kind, TimeSpan? timeToLive)
    {
        var lives = kind is ZnodeKind.PersistentTtl or ZnodeKind.PersistentSequentialTtl;
        if (lives != timeToLive.HasValue)
            throw new ArgumentException($"A znode of kind {kind} {(lives ? "needs a" : "takes no")} time to live.", nameof(timeToLive));
        if (timeToLive is { TotalMilliseconds: < 1 })
            throw new ArgumentException("The time to live must be at least one millisecond.", nameof(timeToLive));
        return kind == ZnodeKind.Container ? OpCode.CreateContainer : lives ? OpCode.CreateTtl : OpCode.Create2;
    }

    /// <returns>The position of the ACL.</returns>
    public static int Write(
        JuteWriter writer, string chroot, string path, ReadOnlySpan<byte> data, ZnodeKind kind, IReadOnlyList<AclRule> acl,
        TimeSpan? timeToLive)
    {
        ZnodePath.Write(writer, chroot, path);
        writer.Buffer(data);
        var aclPosition = writer.Position;
        WriteAcl(writer, acl);
        writer.Int((int)kind);
        if (timeToLive is { } life)
            writer.Long((long)life.TotalMilliseconds);
        return aclPosition;
    }

    public static void WriteAcl(JuteWriter writer, IReadOnlyList<AclRule> acl)
    {
        if (ReferenceEquals(acl, AclRule.Open))
        {
            writer.Raw(AclList.Open);   // the usual create allocates nothing
            return;
        }
        writer.Int(acl.Count);
        foreach (var rule in acl)
        {
            if (rule.Scheme is null || rule.Id is null)
                throw new ArgumentException(
                    "An AclRule is missing its scheme or id. AclRule.Open, ReadOnly and Creator are complete rules.", nameof(acl));
            writer.Int((int)rule.Permissions);
            writer.Buffer(Encoding.UTF8.GetBytes(rule.Scheme));
            writer.Buffer(Encoding.UTF8.GetBytes(rule.Id));
        }
    }
}
