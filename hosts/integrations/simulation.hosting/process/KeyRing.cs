using System.Xml.Linq;
using Microsoft.AspNetCore.DataProtection.Repositories;

namespace Quorate.Simulation.Applications;

/// <summary>The keys of ASP.NET Core's data protection, which the applications of a world share in memory.</summary>
internal sealed class KeyRing : IXmlRepository
{
    private static readonly ConditionalWeakTable<World, KeyRing> Rings = [];

    private readonly List<XElement> _keys = [];

    public static KeyRing Of(World world) => Rings.GetOrCreateValue(world);

    public IReadOnlyCollection<XElement> GetAllElements() => [.. _keys];

    public void StoreElement(XElement element, string friendlyName) => _keys.Add(element);
}
