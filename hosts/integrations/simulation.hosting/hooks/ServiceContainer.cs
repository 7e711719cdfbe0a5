namespace Quorate.Simulation.Hooks;

/// <summary>
/// Reads a private field of Microsoft's DI container. If the field is missing, runs leak memory but give the same results.
/// </summary>
internal static class ServiceContainer
{
    /// <summary>Returns the services that a root scope would dispose, the newest first; none for a container of another kind.</summary>
    public static IEnumerable<object> DisposablesOf(IServiceScopeFactory root)
    {
        var field = root.GetType().GetField("_disposables", BindingFlags.Instance | BindingFlags.NonPublic);
        return field?.GetValue(root) is IEnumerable<object> services ? [.. services.Reverse()] : [];
    }
}
