using System.Xml.Linq;
using Microsoft.AspNetCore.DataProtection.Repositories;

namespace Quorate.Simulation.Applications;

/// <summary>An in-memory store for ASP.NET Core data protection keys, shared by all applications in one simulation.</summary>
internal sealed class KeyRing : IXmlRepository
{
    private static readonly ConditionalWeakTable<World, KeyRing> Rings = [];

    private readonly List<XElement> _keys = [];

    public static KeyRing Of(World world) => Rings.GetOrCreateValue(world);

    public IReadOnlyCollection<XElement> GetAllElements() => [.. _keys];

    public void StoreElement(XElement element, string friendlyName) => _keys.Add(element);
}
