namespace Quorate.Simulation.Hooks;

/// <summary>
/// Finds the disposable services in Microsoft's DI container by reading a private field. If a future version lacks the field, simulation
/// runs leak memory but give the same results.
/// </summary>
internal static class ServiceContainer
{
    /// <summary>
    /// Returns the services that the given root scope would dispose, newest first. The result is empty for a third-party DI container.
    /// </summary>
    public static IEnumerable<object> DisposablesOf(IServiceScopeFactory root)
    {
        var field = root.GetType().GetField("_disposables", BindingFlags.Instance | BindingFlags.NonPublic);
        return field?.GetValue(root) is IEnumerable<object> services ? [.. services.Reverse()] : [];
    }
}
