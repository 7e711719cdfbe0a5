using System.Reflection;

namespace Quorate.Tests.Integrations.Clustering;

/// <summary>
/// A membership table that drops updates after a simulated crash. Orleans would otherwise record even an ungraceful stop, which a killed
/// process cannot do.
/// </summary>
public class CrashingTable : DispatchProxy
{
    internal IMembershipTable? Real { get; set; }

    internal bool HasCrashed { get; set; }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
        HasCrashed && targetMethod!.Name.StartsWith("Update", StringComparison.Ordinal)
            ? Task.FromResult(true)
            : targetMethod!.Invoke(Real, args);
}
