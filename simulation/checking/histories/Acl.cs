namespace Quorate.Simulation.Histories;

/// <summary>An entry of an access control list.</summary>
/// <param name="Permissions">The permissions that it grants.</param>
/// <param name="Scheme">The authentication scheme.</param>
/// <param name="Id">The identity within the scheme. It is null only in requests that must be refused.</param>
internal readonly record struct AclItem(Permissions Permissions, string Scheme, string? Id);

/// <summary>An access control list with value equality. A null ACL vector on the wire is represented by a null reference.</summary>
internal sealed record Acl(IReadOnlyList<AclItem> Items)
{
    /// <summary>The ACL that grants all permissions to world:anyone.</summary>
    public static readonly Acl Open = new([new(Permissions.All, "world", "anyone")]);

    /// <summary>The serialized size of the ACL in bytes.</summary>
    public int Bytes => sizeof(int) + Items.Sum(static item => 3 * sizeof(int) + Encoding.UTF8.GetByteCount(item.Scheme + item.Id));

    /// <summary>Returns whether the two ACLs have the same entries in the same order.</summary>
    public bool Equals(Acl? other) => ReferenceEquals(this, other) || (other is not null && Items.SequenceEqual(other.Items));

    /// <inheritdoc/>
    public override int GetHashCode() => Items.Count;

    /// <inheritdoc/>
    public override string ToString() => string.Join(",", Items.Select(i => $"{i.Scheme}:{i.Id}:{(int)i.Permissions}"));
}
