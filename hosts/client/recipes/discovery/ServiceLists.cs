using System.Collections.Immutable;

namespace Quorate;

/// <summary>An immutable snapshot of a view's instances and suspects. It shares its unchanged parts with the previous one.</summary>
/// <param name="isKnown">Whether a list has been loaded.</param>
/// <param name="instances">The listed instances, sorted by ID.</param>
/// <param name="preferred">Those of them that are ready and have a weight.</param>
/// <param name="suspects">The suspects that are not ejected.</param>
/// <param name="isEmpty">Whether the view remembers no instance at all.</param>
internal sealed class ServiceLists(
    bool isKnown, ImmutableList<ServiceInstance> instances, ImmutableList<ServiceInstance> preferred, ServiceInstance[] suspects,
    bool isEmpty)
{
    private static readonly Comparer<ServiceInstance> ById =
        Comparer<ServiceInstance>.Create(static (a, b) => string.CompareOrdinal(a.Id, b.Id));

    public static ServiceLists Unknown { get; } = new(isKnown: false, [], [], [], isEmpty: true);

    public bool IsKnown => isKnown;

    public bool IsEmpty => isEmpty;

    public IReadOnlyList<ServiceInstance> Instances => instances;

    public ServiceInstance[] Suspects => suspects;

    public IReadOnlyList<ServiceInstance> Usable => field ??= preferred.IsEmpty ? UsableOf([.. instances]) : preferred;

    public IReadOnlyList<ServiceInstance> UsableWithSuspects => field ??= suspects is [] ? Usable : UsableOf([.. instances, .. suspects]);

    /// <summary>Returns the next snapshot.</summary>
    /// <param name="removed">The instances that are no longer listed, or have changed.</param>
    /// <param name="added">The instances that are newly listed, or have changed.</param>
    /// <param name="newSuspects">All suspects.</param>
    /// <param name="remembersNone">Whether the view remembers no instance at all.</param>
    public ServiceLists With(
        IEnumerable<ServiceInstance> removed, IEnumerable<ServiceInstance> added, ServiceInstance[] newSuspects, bool remembersNone) => new(
        isKnown: true, Changed(instances, removed, added), Changed(preferred, removed.Where(IsPreferred), added.Where(IsPreferred)),
        newSuspects, remembersNone);

    private static ImmutableList<ServiceInstance> Changed(
        ImmutableList<ServiceInstance> list, IEnumerable<ServiceInstance> removed, IEnumerable<ServiceInstance> added)
    {
        var builder = list.ToBuilder();
        foreach (var instance in removed)
            builder.RemoveAt(builder.BinarySearch(instance, ById));
        foreach (var instance in added)
            builder.Insert(~builder.BinarySearch(instance, ById), instance);
        return builder.ToImmutable();
    }

    private static bool IsPreferred(ServiceInstance instance) => instance is { Status: ServiceStatus.Ready, Weight: > 0 };

    private static ServiceInstance[] UsableOf(ServiceInstance[] instances)
    {
        var ready = Prefer(instances, static instance => instance.Status == ServiceStatus.Ready);
        return Prefer(ready, static instance => instance.Weight > 0);
    }

    /// <summary>Returns the instances that meet a condition, or all if none does.</summary>
    private static ServiceInstance[] Prefer(ServiceInstance[] instances, Predicate<ServiceInstance> condition) =>
        Array.FindAll(instances, condition) is [_, ..] some ? some : instances;
}
