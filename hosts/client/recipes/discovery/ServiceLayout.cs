namespace Quorate;

/// <summary>Specifies the path layout and data format of instances in a <see cref="ServiceRegistry"/>.</summary>
public enum ServiceLayout
{
    /// <summary><c>ROOT/NAME/ID</c>, containing <see cref="ServiceInstance"/> JSON. Curator instances are also discovered.</summary>
    Quorate,
    /// <summary><c>ROOT/NAME/ID</c>, containing Curator x-discovery JSON. Instances in the default layout are also discovered.</summary>
    Curator,
    /// <summary><c>ROOT/INTERFACE/providers/URL</c>, usually rooted at <c>/dubbo</c>. Supports discovery only.</summary>
    Dubbo,
}
