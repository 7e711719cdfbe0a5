namespace Quorate;

/// <summary>The paths and data of the instances in a <see cref="ServiceRegistry"/>.</summary>
public enum ServiceLayout
{
    /// <summary><c>ROOT/NAME/ID</c> with the JSON of <see cref="ServiceInstance"/>. Instances of Curator are found too.</summary>
    Quorate,
    /// <summary><c>ROOT/NAME/ID</c> with the JSON of Curator's x-discovery. Instances of the default layout are found too.</summary>
    Curator,
    /// <summary><c>ROOT/INTERFACE/providers/URL</c>, usually with the root <c>/dubbo</c>. Only for discovery.</summary>
    Dubbo,
}
