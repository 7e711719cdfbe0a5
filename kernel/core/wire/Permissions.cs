namespace Quorate;

/// <summary>Defines the permission bits of an ACL entry. Unknown higher bits are stored and returned unchanged.</summary>
[Flags]
public enum Permissions
{
    /// <summary>No permission.</summary>
    None = 0,
    /// <summary>Read data and the ACL, and list children.</summary>
    Read = 1,
    /// <summary>Set data.</summary>
    Write = 2,
    /// <summary>Create children.</summary>
    Create = 4,
    /// <summary>Delete children.</summary>
    Delete = 8,
    /// <summary>Read and set the ACL.</summary>
    Admin = 16,
    /// <summary>All five permissions.</summary>
    All = 31,
}
